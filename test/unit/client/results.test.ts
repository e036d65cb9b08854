/** What results show in a log and in JSON, and what the compiler allows with them. */
import { inspect } from "node:util";
import { expect, expectTypeOf, it } from "vitest";
import { json, Synod, type Change, type RegisterOptions, type Watch } from "../../../src/client/index.ts";
import { Entry } from "../../../src/client/keys/value.ts";

const entry = new Entry({ key: "a", value: "grün", modRevision: 7, version: 2 });

it("an entry shows its text", () => {
  expect(JSON.stringify(entry)).toBe('{"key":"a","text":"grün","revision":7,"version":2}');
  expect(inspect([entry])).toBe("[ Entry { key: 'a', text: 'grün', revision: 7, version: 2 } ]");
});

it("a key and a value that are no text lose no byte", () => {
  const stored = { key: "/w==", keyEncoding: "base64", value: "/gA=", encoding: "base64" } as const;
  const shown: unknown = JSON.parse(JSON.stringify(new Entry({ ...stored, modRevision: 7, version: 2 })));
  expect(shown).toEqual({ key: "\uFFFD", keyBase64: "/w==", base64: "/gA=", revision: 7, version: 2 });
});

it("a text keeps its byte order mark", () => {
  const marked = new Entry({ key: "a", value: "\uFEFFb", modRevision: 7, version: 2 });
  expect(JSON.parse(JSON.stringify(marked))).toMatchObject({ text: "\uFEFFb" });
});

it("the library refuses to store an entry in the place of its value", () => {
  expect(() => json({ user: entry })).toThrow(
    'JSON cannot hold the result of a read in "user": pass its text() or json()',
  );
});

it("a decision that was read has its value, and shows it once", async () => {
  const synod = new Synod("http://127.0.0.1", {
    fetch: async () => Response.json({ id: "a", value: "shipped", acceptors: [] }),
  });
  const decided = await synod.decision("a");
  expect(decided?.value).toBe("shipped");
  expect(JSON.stringify(decided).match(/shipped/g)).toHaveLength(1);
});

it("an entry has no field value, unless it is given one", () => {
  const copy = new Entry({ key: "a", value: "b", modRevision: 7, version: 2 });
  expect((): unknown => Reflect.get(copy, "value")).toThrow("the result has no field value");
  expect(Object.assign(copy, { value: 1 }).value).toBe(1);
});

it("a leader has no field value", async () => {
  const fetch = async (): Promise<Response> =>
    Response.json({ name: "a", token: 2, value: "host-1", waiting: [], revision: 2 });
  const { leader } = await new Synod("http://127.0.0.1", { fetch }).electionInfo("a");
  expect(leader?.text()).toBe("host-1");
  expect((): unknown => Reflect.get(leader ?? {}, "value")).toThrow("the result has no field value");
});

it("the type of a change follows the options of its watch", async () => {
  type ChangeOf<Changes> = Changes extends AsyncIterable<infer One> ? One : never;
  await using synod = new Synod("http://127.0.0.1");
  const plain = synod.watch({ key: "a" });
  const puts = synod.watch({ key: "a" }, { only: "put" });
  const relisting = synod.watch({ key: "a" }, { only: "put", relist: true });
  expectTypeOf<ChangeOf<typeof plain>["key"]>().toEqualTypeOf<string>();
  expectTypeOf<ChangeOf<typeof plain>>().not.toHaveProperty("entry");
  expectTypeOf<ChangeOf<typeof puts>["entry"]>().toExtend<Entry>();
  expectTypeOf<ChangeOf<typeof relisting>>().not.toHaveProperty("key");
  // A loop may still test for a reset.
  expectTypeOf<ChangeOf<typeof plain>["type"]>().toEqualTypeOf<Change["type"]>();
  expectTypeOf([plain, puts, relisting]).toExtend<Watch[]>();
});

it("a health check needs a known kind, and that kind's fields", () => {
  type Check = NonNullable<RegisterOptions["checks"]>[number];
  expectTypeOf<{ kind: "http"; url: string; interval: 10 }>().toExtend<Check>();
  expectTypeOf<{ kind: "htpp"; url: string; interval: 10 }>().not.toExtend<Check>();
  expectTypeOf<{ kind: "http"; interval: 10 }>().not.toExtend<Check>();
});
