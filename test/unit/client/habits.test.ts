/** Programs with habits from Redis, Workers KV and BullMQ fail with the remedy, and the right ones next to them work. */
import assert from "node:assert";
import { format, inspect } from "node:util";
import { afterAll, describe, expect, it } from "vitest";
import { json, op, type Entry, type Synod } from "../../../src/client/index.ts";
import { HybridClock, SynodClock, httpTimeSource, usualPlatform } from "../../../src/client/time.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { deployment } from "./deployment.ts";
import { scripted, silent, useVirtualTime, within, type Script } from "./scripted-server.ts";

useVirtualTime();
afterAll(digestAtOnce());

const refusal = (text: string): object => ({
  code: "invalid-argument",
  message: expect.stringContaining(text) as unknown,
});

/** @returns the result of the program, or its error. */
const outcomeOf = async (program: (synod: Synod) => unknown, synod = deployment()()): Promise<unknown> =>
  within(5000, (async () => program(synod))());

/** Calls a method as JavaScript would, without the compiler. */
const call = (target: object, method: string, ...args: readonly unknown[]): unknown =>
  Reflect.apply(Reflect.get(target, method) as () => unknown, target, args);

async function entryOf(synod: Synod): Promise<Entry> {
  await synod.put("n", "5");
  return (await synod.get("n")) ?? assert.fail();
}

const source = httpTimeSource({
  url: "http://synod.test",
  fetch: async () => Response.error(),
  random: { next: () => 0.5 },
});

const chosen: Script = () => ({ id: "colour", value: "blue", yours: true, acceptors: [] });
const decided = async () => scripted(chosen).client.decide("colour", "blue");

const timed: Script = ({ line }) => ({ t1: line.split("t1=")[1], t2: 1000, t3: 1000, tick_ms: 1, radius_ms: 10 });

describe.each<[string, (synod: Synod) => Promise<object> | object, string]>([
  ["an entry", entryOf, "text() or json()"],
  ["a decision", decided, "text() or json()"],
  ["the result of now()", async () => scripted(timed).client.now(), "earliest or its latest"],
  ["a clock's reading", () => new SynodClock({ sources: [source], platform: usualPlatform() }).now(), "estimate"],
  ["a hybrid timestamp", () => new HybridClock({ physical: () => 1000 }).now(), "compareStamps"],
])("[G62] %s", (_, make, remedy) => {
  it("refuses to be a number or a text", async () => {
    const result = (await outcomeOf(make)) as number;
    const uses = [() => result + 1, () => `${result}`, () => result > 3, () => new Date(result)];
    for (const use of uses) expect(use).toThrow(expect.objectContaining(refusal(remedy)));
  });

  it("can be logged, copied, compared and written as JSON", async () => {
    const result = (await outcomeOf(make)) as object;
    expect(result).not.toBeInstanceOf(Error);
    const fields: Readonly<Record<string, unknown>> = Object.fromEntries(Object.entries(result));
    // A stored value shows its text in the place of its bytes.
    for (const name of Object.keys(fields).filter((one) => !/bytes$/i.test(one))) {
      expect(inspect(result)).toContain(name);
      expect(format("%o %O %j", result, result, result)).toContain(
        JSON.stringify({ [name]: fields[name] }).slice(1, -1),
      );
    }
    expect(structuredClone(result)).toStrictEqual(structuredClone(fields));
    expect(result).toEqual(fields);
    assert.deepStrictEqual(result, Object.setPrototypeOf(fields, Object.getPrototypeOf(result) as object));
    expect(() => expect(result).toEqual({})).toThrow("to deeply equal");
  });
});

describe("[G62] the field value", () => {
  it("is refused for an entry, unless the program has set it", async () => {
    const entry = (await outcomeOf(entryOf)) as Entry;
    expect((): unknown => Reflect.get(entry, "value")).toThrow(expect.objectContaining(refusal("text() or json()")));
    expect({ ...(Object.assign(entry, { value: entry.json() }) as object) }).toMatchObject({ key: "n", value: 5 });
  });

  it("is the text of a decision", async () => {
    expect(await outcomeOf(async () => (await decided()).value)).toBe("blue");
  });
});

describe("[G62] the result of transaction.add", () => {
  it.each<[string, (sum: unknown) => readonly [string, string]]>([
    ["a key", (sum) => [`order/${String(sum)}`, "x"]],
    ["JSON", (sum) => ["order/last", json({ id: sum })]],
  ])("is refused in %s, and nothing is written", async (_, write) => {
    const synod = deployment()();
    const ordering = synod.transact((transaction) => transaction.put(...write(call(transaction, "add", "seq", 1))));
    expect(await within(5000, ordering)).toMatchObject(refusal("transaction.get"));
    expect(await within(5000, synod.list(""))).toMatchObject({ entries: [] });
  });

  it("may be returned from the function, also in a list", async () => {
    const results = await outcomeOf(async (synod) => [
      await synod.transact((transaction) => transaction.add("a", 1)),
      json(await synod.transact((transaction) => ["a", "b"].map((key) => transaction.add(key, 1)))),
      (await synod.get("a"))?.text(),
    ]);
    expect(results).toEqual([undefined, "[null,null]", "2"]);
  });
});

describe("[G63] a prefix", () => {
  const uses: Readonly<Record<string, (synod: Synod, prefix: string) => unknown>> = {
    list: async (synod, prefix) => synod.list(prefix),
    pages: async (synod, prefix) => synod.pages(prefix).next(),
    deletePrefix: async (synod, prefix) => synod.deletePrefix(prefix),
    watch: (synod, prefix) => synod.watch({ prefix }),
    history: (synod, prefix) => synod.history({ prefix }),
    "transaction.list": async (synod, prefix) => synod.transact(async (transaction) => transaction.list(prefix)),
  };

  it.each(Object.entries(uses))("that looks like a pattern is refused by %s before any request", async (_, use) => {
    const { client, requests } = scripted(silent);
    for (const prefix of ["*", "u:*", "d/*", "d/**", "a.*", "a-*", "a_*"])
      expect(await outcomeOf((synod) => use(synod, prefix), client)).toMatchObject(refusal("leave the * out"));
    expect(requests).toEqual([]);
  });

  it("may have a * as bytes, or in another place", async () => {
    const results = await outcomeOf(async (synod) => {
      for (const key of ["certs/*.example", "certs/www.example", "2*3"]) await synod.put(key, "x");
      const bytes = new TextEncoder().encode("certs/*");
      const keysOf = async (prefix: string | Uint8Array) => (await synod.list(prefix)).entries.map(({ key }) => key);
      const listed = [await keysOf(bytes), await keysOf("certs/*."), await keysOf("2*")];
      await synod.deletePrefix(bytes);
      return [...listed, await keysOf("certs/")];
    });
    expect(results).toEqual([["certs/*.example"], ["certs/*.example"], ["2*3"], ["certs/www.example"]]);
  });
});

describe("the message leads to the right call", () => {
  const work = (): number => 1;
  const update = (settings: object) => (synod: Synod) => call(synod.queue("q"), "update", settings);
  const enqueue = (options: object) => (synod: Synod) => call(synod, "enqueue", "q", "mail", options);

  it.each<[string, (synod: Synod) => unknown]>([
    ["once(key, { ttl }, work)", (synod) => call(synod, "once", "a", work, { ttl: 60 })],
    ["batch(keys.map((key) => op.delete(key)))", (synod) => call(synod, "delete", "a", "b")],
    ["batch(keys.map((key) => op.delete(key)))", (synod) => call(synod, "delete", "a", "b", "c")],
    ["one call for each key", (synod) => call(synod, "delete", ["a", "b"])],
    ["for await", (synod) => call(synod, "watch", { key: "a" }, work)],
    ["synod.service(name, options)", (synod) => call(synod.service("web"), "instances", { tags: ["a"] })],
    ["enqueue(queue, data, options)", enqueue({ to: "ada" })],
    ["enqueue(queue, data, options)", enqueue({ id: 17 })],
    ["add([{ data, key }])", (synod) => call(synod.queue("q"), "add", "mail", { to: "ada" }, { jobId: "a" })],
    ["deletes ended jobs by itself", enqueue({ removeOnComplete: true })],
    ["deletes ended jobs by itself", update({ removeOnComplete: true })],
    ["deletes ended jobs by itself", update({ removeOnFail: 100 })],
    ["update({ backoff: { delay } })", enqueue({ backoff: 1000 })],
    ["pass { delay }, in seconds", update({ backoff: 1000 })],
    ["factor: 1", update({ backoff: { type: "fixed", delay: 1 } })],
    ["update({ rate: { jobs, per } })", (synod) => call(synod, "work", "q", { limiter: { max: 1 } }, work)],
    ["update({ attempts, backoff", (synod) => call(synod, "queue", "q", { defaultJobOptions: {} })],
    ["pass cron. Instead of tz, pass zone", (synod) => call(synod.schedule("s"), "put", { pattern: "", tz: "" })],
    ['after: ["child"]', (synod) => call(synod.workflow("w"), "put", { name: "parent", children: [] })],
    ["9 starts first", enqueue({ priority: -1 })],
  ])("%s", async (remedy, program) => {
    const { client, requests } = scripted(silent);
    expect([await outcomeOf(program, client), requests]).toMatchObject([refusal(remedy), []]);
  });

  it.each<[string, (synod: Synod) => unknown]>([
    ["the highest starts first", enqueue({ priority: 10 })],
    ["queue(name).find(key)", async (synod) => synod.job("order-17")],
  ])("%s, after the server's refusal", async (remedy, program) => {
    expect(await outcomeOf(program)).toMatchObject({ message: expect.stringContaining(remedy) as unknown });
  });

  it("and those calls work", async () => {
    const settings = { attempts: 3, backoff: { delay: 2, factor: 1 }, rate: { jobs: 1, per: 1 }, lease: 5, timeout: 9 };
    const results = await outcomeOf(async (synod) => {
      const queue = synod.queue("q");
      await Promise.all([queue.update(settings), synod.put("a", "1"), synod.put("b", "1")]);
      await queue.add([{ data: 1, key: "order-17", priority: 9 }]);
      await queue.clear("done");
      await synod.batch(["a", "b"].map((key) => op.delete(key)));
      await synod.workflow("w").put({ child: { queue: "q" }, parent: { queue: "q", after: ["child"] } });
      return [await queue.put(await queue.get()), await queue.find("order-17"), await synod.list("")];
    });
    expect(results).toMatchObject([settings, { data: 1 }, { entries: [] }]);
  });
});
