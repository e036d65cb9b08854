/** The listing that tells an import which of its keys do not exist. */
import { expect, it, onTestFinished } from "vitest";
import { findMissing } from "../../../src/cli/transfer/missing-keys.ts";
import { Transport } from "../../../src/client/transport/transport.ts";
import type { ByteString } from "../../../src/support/brand.ts";
import { lower } from "../../support/lower-limits.ts";

const names = ["app/b", "app/d", "app/f"] as ByteString[];

/** @param pages the keys of each page. Null refuses the request. */
async function missingAfter(...pages: readonly (readonly string[] | null)[]) {
  onTestFinished(lower({ batchOperations: 2 }));
  const prefixes: (string | null)[] = [];
  const fetch = async (url: string): Promise<Response> => {
    const keys = pages[prefixes.push(new URL(url).searchParams.get("prefix")) - 1];
    const refusal = { type: "urn:synod:problem:forbidden", code: "forbidden", detail: "no", retryable: false };
    const page = {
      keys: keys?.map((key) => ({ key })),
      revision: 1,
      cursor: prefixes.length < pages.length ? "c" : null,
    };
    return Promise.resolve(keys === null ? Response.json(refusal, { status: 403 }) : Response.json(page));
  };
  return { missing: [...(await findMissing(new Transport("http://synod.test", { fetch }), names))], prefixes };
}

it("lists the common prefix of the keys", async () => {
  expect(await missingAfter(["app/a"], ["app/d"])).toEqual({ missing: ["app/b", "app/f"], prefixes: ["app/", "app/"] });
});

it("stops among many other keys, and knows nothing about later names", async () => {
  const found = await missingAfter(["app/c1", "app/c2", "app/c3", "app/c4"], ["app/d"]);
  expect(found).toEqual({ missing: ["app/b"], prefixes: ["app/"] });
});

it("knows nothing if the API token may not list the prefix", async () => {
  expect((await missingAfter(null)).missing).toEqual([]);
});
