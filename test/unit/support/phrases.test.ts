/** A reworded phrase would change its writer and its reader together, so other tests might not notice it. */
import { expect, it } from "vitest";
import * as phrases from "../../../src/support/text/phrases.ts";

it("the phrases keep the words that stored data and other versions of Synod have", () => {
  const texts = Object.values(phrases).flatMap((one) => (typeof one === "string" ? one : Object.values<string>(one)));
  expect(texts.toSorted()).toEqual([
    "HTTP ",
    "expired: ",
    "has no handler for the queue",
    "invalid-call: ",
    "job-key-reused: ",
    "lease-expired: ",
    "no result yet",
    "push: ",
    "replaced: ",
    "synod check",
    "the result has more than",
    "with error 1042",
  ]);
});
