/** A reworded phrase would change its writer and its reader together, so other tests might not notice it. */
import { expect, it } from "vitest";
import * as phrases from "../../../src/support/text/phrases.ts";

it("the phrases keep the words that stored data and other versions of Synod have", () => {
  const texts = Object.values(phrases).flatMap((one) => (typeof one === "string" ? one : Object.values<string>(one)));
  expect(texts.toSorted()).toEqual([
    "HTTP ",
    "Jobs has no handler",
    "SYNOD_REGIONS lacks a list",
    "a majority of the acceptors has lost",
    "are refused",
    "differ, and no majority",
    "does not answer",
    "expired: ",
    "has missed decisions",
    "has no handler for the queue",
    "has stopped",
    "is full",
    "is retired",
    "job-key-reused: ",
    "lease-expired: ",
    "lost its data",
    "must be a list",
    "must be a number",
    "must be an object",
    "must be true",
    "no majority of the acceptors",
    "not known here",
    "push: ",
    "quotes",
    "replaced: ",
    "scheduled backup",
    "share the data centre",
    "still copying the decisions",
    "synod check",
    "synod recover",
    "the Cloudflare account has reached a limit",
    "the clocks were set back",
    "the median",
    "the namespace has new acceptors",
    "the result has more than",
    "with error 1042",
    "writes that add data",
  ]);
});
