/** Tests that a batch or a deletion that has not done its work cannot be taken for a success. */
import { describe, expect, it } from "vitest";
import { op, Synod, SynodError } from "../../../src/client/index.ts";
import { Gateway, rule, type Client } from "../../support/gateway/permissions.ts";
import { batchOf, problemOf, scripted, written } from "./scripted-server.ts";

/** The library in front of the gateway's routes and a real store. */
function libraryOf(client: Client): Synod {
  const fetch = async (url: string, init?: RequestInit): Promise<Response> => {
    const request = new Request(url, init);
    const [body, headers] = [await request.text(), Object.fromEntries(request.headers)];
    const line = `${request.method} ${url.slice("http://synod".length)}`;
    return client.open(line, body === "" ? { headers } : { body, headers });
  };
  return new Synod({ fetch });
}

/** A client that may use only the keys that begin with `app/`. */
const newApp = (): Synod => libraryOf(new Gateway().token(rule("keys", "read write", "app/")));

describe("a batch", () => {
  it("[G61] throws if an operation fails, with the result of each", async () => {
    const synod = newApp();
    const writing = synod.batch([op.put("app/a", "1"), op.put("other", "1"), op.put("app/b", "1", { if: "present" })]);
    await expect(writing).rejects.toMatchObject({
      code: "forbidden",
      status: 403,
      outcome: "unknown",
      message: expect.stringMatching(/^batch\(\): op\.put\("other"\): .*1 of 3 operations failed/) as unknown,
      details: { results: [{ version: 1 }, { code: "forbidden" }, { code: "precondition-failed" }] },
    });
    expect((await synod.get("app/a"))?.text()).toBe("1");
  });

  it.each([
    ["not-applied", [op.put("other", "1"), op.put("app/a", "1", { if: "present" }), op.get("app/b")]],
    ["applied", [op.get("other"), op.put("app/a", "1")]],
    [undefined, [op.get("other"), op.get("app/a")]],
  ])("[G61] has the outcome %s if that holds for all of its writes", async (outcome, operations) => {
    await expect(newApp().batch(operations)).rejects.toMatchObject({ code: "forbidden", outcome });
  });

  it("[G61] resolves if only conditions and bounds do not hold, so an app can seed its defaults at each start", async () => {
    const synod = newApp();
    const seed = async () =>
      synod.batch([op.put("app/colour", "blue", { if: "absent" }), op.add("app/n", 1, { max: 1 })]);
    expect(await seed()).toMatchObject([{ version: 1 }, 1]);
    const [put, sum] = await seed();
    expect([SynodError.is(put, "precondition-failed"), sum]).toEqual([true, null]);
  });

  it.each([
    [op.put("é", "new"), op.get("é")],
    [op.put("é", "1"), op.put(Uint8Array.of(0xc3, 0xa9), "2")],
    [op.delete("é"), op.put("é", "1")],
    [op.put("é", "1", { if: "present" }), op.put("é", "2", { if: "present" })],
    [op.put("é", "0", { if: "absent" }), op.add("é", 1)],
  ])("[G61] is refused if the order of its operations would matter (%#)", async (first, second) => {
    const { client, requests } = scripted(batchOf(written));
    await expect(client.batch([first, op.get("other"), second])).rejects.toMatchObject({
      code: "invalid-argument",
      message: expect.stringContaining("have the same key, but a batch has no order") as unknown,
    });
    expect(requests).toEqual([]);
  });

  it("[G61] may repeat an operation, add twice, and let conditional writes compete", async () => {
    const repeated = [op.get("app/a"), op.put("app/b", "1"), op.delete("app/c")].flatMap((one) => [one, one]);
    const competing = ["ada", "bob"].map((name) => op.put("app/seat", name, { if: "absent" }));
    const results = await newApp().batch([...competing, op.add("app/n", 1), op.add("app/n", 2), ...repeated]);

    expect(results.slice(0, 4)).toMatchObject([{ version: 1 }, { code: "precondition-failed" }, 1, 3]);
  });

  it("[G61] is retryable only if each failure is", async () => {
    const failed = (status: number, code: string): object => ({ status, problem: problemOf(status, code) });
    const run = async (second: object) =>
      scripted(batchOf(failed(503, "overloaded"), second)).client.batch([op.put("a", ""), op.put("b", "")], {
        once: false,
      });
    await expect(run(written)).rejects.toMatchObject({ code: "overloaded", retryable: true });
    await expect(run(failed(403, "forbidden"))).rejects.toMatchObject({ code: "overloaded", retryable: false });
  });
});

describe("a deletion", () => {
  it("gives null for a missing key, so only one visitor can use a link", async () => {
    const synod = newApp();
    expect(await synod.delete("app/never")).toBeNull();
    expect(await synod.batch([op.delete("app/never")])).toEqual([null]);

    const { revision } = await synod.put("app/link", "ada");
    const visits = await Promise.all([1, 2, 3].map(async () => synod.delete("app/link")));
    expect(visits.filter(Boolean)).toEqual([{ deleted: true, revision: revision + 1 }]);
  });

  it("still throws for a condition, or gives null with orElse", async () => {
    const synod = newApp();
    await synod.put("app/link", "ada");
    const use = async () => synod.delete("app/link", { if: "present", orElse: "null" });
    expect([await use(), await use()]).toMatchObject([{ deleted: true }, null]);
    await expect(synod.delete("app/link", { if: "present" })).rejects.toMatchObject({ code: "precondition-failed" });
  });

  it.each(["", new Uint8Array(0)])(
    "refuses the empty prefix %o, and names a call that deletes all keys",
    async (empty) => {
      const synod = libraryOf(new Gateway().token(rule("keys", "read write")));
      await synod.batch([op.put("a/1", ""), op.put("b/1", "")]);
      const call = 'txn({ then: [{ delete: { prefix: "" } }] })';
      await expect(synod.deletePrefix(empty)).rejects.toThrow(call);
      expect(await synod.deletePrefix("a")).toMatchObject({ deleted: 1 });

      // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
      const { results } = await synod.txn({ then: [{ delete: { prefix: "" } }] });
      expect(results).toEqual([{ delete: { deleted: 1 } }]);
    },
  );
});
