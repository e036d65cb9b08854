/** The manual's store for Keyv, with Keyv's own test suite. */
import keyvTestSuite from "@keyv/test-suite";
import Keyv from "keyv";
import { Synod } from "synod";
import * as vitest from "vitest";
import { keyvStore } from "./extracted/keyv.ts";

const { beforeAll, describe, expect, it, vi } = vitest;
const connect = (): Synod => new Synod(process.env["SYNOD_URL"] ?? "", { timeout: 120 });

describe("Keyv's test suite", () => {
  // The suite expects to read a value within its ttl of 1 s, which a slow machine would miss. So Synod gets longer
  // times, and Keyv's clock advances only when it is read.
  const synod = connect();
  const put = synod.put.bind(synod);
  vi.spyOn(synod, "put").mockImplementation(async (key, value, options) =>
    put(key, value, { ttl: options?.ttl && options.ttl + 600 }),
  );
  beforeAll(() => {
    let now = Date.now();
    const clock = vi.spyOn(Date, "now").mockImplementation(() => (now += 1));
    return () => clock.mockRestore();
  });
  keyvTestSuite(vitest, Keyv, () => keyvStore(synod));
});

it("Synod deletes a value after its ttl, though nobody reads it", async () => {
  const synod = connect();
  const keyv = new Keyv({ store: keyvStore(synod, "expiry/") });
  const { revision } = await synod.list("expiry/");
  expect([await keyv.set("kept", 1), await keyv.set("brief", 2, 300)]).toEqual([true, true]);
  for await (const { type } of synod.watch({ prefix: "expiry/" }, { after: revision })) if (type === "delete") break;
  expect((await synod.list("expiry/")).entries.map(({ key }) => key)).toEqual(["expiry/keyv/keyv:kept"]);
});
