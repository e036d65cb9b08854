/** Tests that the library refuses input which JSON would lose or change, and takes all other input. */
import { Readable } from "node:stream";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { resultJsonOf } from "../../../src/client/arguments/json.ts";
import { json, type Synod } from "../../../src/client/index.ts";
import { refuse, scripted } from "./scripted-server.ts";

class Money {
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

class Password {
  readonly #text = "hunter2";
  equals(text: string): boolean {
    return this.#text === text;
  }
}

/** What a compiler makes of a private field. */
const texts = new WeakMap<object, string>();
class CompiledPassword {
  equals(text: string): boolean {
    return texts.get(this) === text;
  }
}

const inheritedStatus = Object.assign(Object.create(Error.prototype) as object, { status: 404 });

class Cache extends Map<string, number> {
  readonly most = 10;
}

const refusalOf = (text: string): unknown =>
  expect.objectContaining({ code: "invalid-argument", message: expect.stringContaining(text) as unknown });

test.each<readonly [string, unknown]>([
  ["a Set", new Set(["admin"])],
  ["a Set", runInNewContext("new Set([1])")],
  ["a Map", new Map([["a", 1]])],
  ["a Map", new Cache()],
  ["a Promise", Promise.resolve(1)],
  ["a FormData", new FormData()],
  ["a URLSearchParams", new URLSearchParams("a=1")],
  ["a Headers", new Headers({ a: "1" })],
  ["a Response", new Response("text")],
  ["a Blob", new Blob(["text"])],
  ["an Error", Object.assign(new TypeError("text"), { code: 1 })],
  ["a RegExp", /a/],
  ["an Array Iterator", [1].values()],
  ["a stream", Readable.from(["text"])],
  ["bytes", new Uint8Array([1])],
  ["bytes", new ArrayBuffer(1)],
  ["an object whose content is private or inherited", new Money()],
  ["an object whose content is private or inherited", Object.create({ colour: "blue" })],
  ["an object whose content is private or inherited", new Password()],
  ["an object whose content is private or inherited", new CompiledPassword()],
  ["an object whose content is private or inherited", Object.create({ get: () => 5 })],
  ["an Error", Object.assign(Object.setPrototypeOf(new Error(), inheritedStatus) as Error, { message: "gone" })],
  ["an Error", Object.assign(new Error(undefined, { cause: 1 }), { message: "text" })],
  ["an invalid Date", { toJSON: () => null, valueOf: () => NaN }],
  ["an invalid Date", new Date("soon")],
  ["NaN", NaN],
  ["Infinity", Infinity],
  ["-Infinity", -Infinity],
  ["a BigInt", 1n],
  ["a function", () => 1],
  ["a symbol", Symbol("a")],
])("json refuses %s, and names the field", (what, lost) => {
  expect(() => json(lost)).toThrow(refusalOf(`JSON cannot hold ${what}: `));
  expect(() => json([lost])).toThrow(refusalOf(`JSON cannot hold ${what} in "[0]": `));
  const users = [{ tags: [{}] }, { address: { city: "Rome" }, age: null, roles: lost }];
  expect(() => json({ first: {}, users })).toThrow(refusalOf(`JSON cannot hold ${what} in "users[1].roles": `));
});

test("json refuses undefined and a cycle, but takes one object in two places", () => {
  expect(() => json(undefined)).toThrow(refusalOf("JSON cannot hold undefined"));
  const parent: { children: object[] } = { children: [] };
  parent.children.push({ parent });
  expect(() => json(parent)).toThrow(refusalOf('a circular reference in "children[0].parent"'));
  const shared = { a: [] };
  expect(json([shared, shared, { shared }])).toBe('[{"a":[]},{"a":[]},{"shared":{"a":[]}}]');
});

test("json checks what toJSON returns, and data of any depth", () => {
  const hidden = Object.defineProperty({}, "toJSON", { value: () => new Set([1]) });
  expect(() => json({ hidden })).toThrow(refusalOf('a Set in "hidden"'));

  const nested = (value: unknown): unknown => Array.from({ length: 40 }).reduce((inner) => [inner], value);
  expect(() => json(nested(NaN))).toThrow(refusalOf("JSON cannot hold NaN"));
  expect(json(nested(1))).toBe(JSON.stringify(nested(1)));
});

test("json writes all other input like JSON.stringify", () => {
  class Filter {
    declare readonly state?: string;
  }
  class User {
    readonly name = "Ada";
    readonly greet = (): string => this.name;
    readonly _helpers = { parsers: [Number], format: String };
  }
  const value = {
    primitives: ["", 0, -1.5, true, null, undefined, "\uD800"],
    absent: undefined,
    empty: [{}, [], Object.create(null), runInNewContext("({})"), new Filter()] as unknown,
    converted: [new Date(0), new URL("https://example.com"), Buffer.from("a"), { toJSON: () => null }],
    set: Object.assign(new Set([1]), { toJSON: () => [1] }),
    users: [new User()],
    error: Object.assign(new Error(), { message: "too short", path: "name" }),
    tagged: { [Symbol.toStringTag]: "Row", id: 1 },
  };
  expect(json(value)).toBe(JSON.stringify(value));
});

test("a function beside an instance, and a Set below one, stay refused", () => {
  class Account {
    readonly access = { roles: new Set(["admin"]) };
  }
  class Order {
    readonly meta = { at: Date.now };
  }
  class Point {
    readonly x = 1;
  }
  expect(() => json({ point: new Point(), at: Date.now })).toThrow(refusalOf('a function in "at"'));
  expect(() => json(new Order())).toThrow(refusalOf('a function in "meta.at"'));
  expect(() => json({ _meta: { at: Date.now } })).toThrow(refusalOf('a function in "_meta.at"'));
  expect(resultJsonOf(new Order())).toBe('{"meta":{}}');
  expect(() => resultJsonOf({ at: Date.now })).toThrow(refusalOf('a function in "result.at"'));
  expect(() => resultJsonOf(new Account())).toThrow(refusalOf('a Set in "result.access.roles"'));
  expect(() => json(new Account())).toThrow(refusalOf('a Set in "access.roles"'));
});

const sendEverywhere = async (synod: Synod, data: unknown) =>
  Promise.allSettled([
    synod.enqueue("q", data),
    synod.queue("q").add([{ data }]),
    synod.workflow("w").start(data),
    synod.run("w:1-0").send("paid", data),
    synod.schedule("s").put({ cron: "@daily", zone: "UTC", job: { queue: "q", data } }),
    synod.txn({ if: [{ key: "a", version: data }] }),
  ]);

test.each([NaN, Infinity, 1n, new Set([1])])(
  "%s is refused wherever data is sent, before any request",
  async (lost) => {
    const server = scripted(refuse(401, "unauthorized"));
    const results = await sendEverywhere(server.client, { concurrency: lost });
    expect(results).toMatchObject(Array.from({ length: 6 }, () => ({ reason: refusalOf('concurrency": ') })));
    expect(server.requests).toEqual([]);
  },
);

test("Infinity means no limit in the settings of a queue, and nowhere else", async () => {
  const server = scripted(refuse(401, "unauthorized"));
  const queue = server.client.queue("q");
  const settings = { concurrency: Infinity, perGroup: Infinity, attempts: 3 };
  await Promise.allSettled([queue.put(settings), queue.update(settings)]);
  const sent = { concurrency: null, perGroup: null, attempts: 3 };
  expect(server.requests.map(({ body }) => body)).toEqual([sent, sent]);
  expect(() => json(settings)).toThrow(refusalOf('Infinity in "concurrency"'));
});
