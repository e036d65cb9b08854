/** Errors name the call and a remedy, and their stack begins at the caller. */
import { beforeEach, describe, expect, it, vi } from "vitest";
import { explained } from "../../../src/cli/verbs/client.ts";
import { op, Synod, SynodError, type Fetch } from "../../../src/client/index.ts";
import {
  batchOf,
  broken,
  problemOf,
  refuse,
  scripted,
  silent,
  useVirtualTime,
  within,
  written,
} from "./scripted-server.ts";

useVirtualTime();

const topOf = (error: unknown): string => (error as Error).stack?.split("\n")[1] ?? "";
const messageOf = (error: unknown): string => (error as Error).message;

describe("the stack of an error begins at the caller", () => {
  // Files share their modules, so the calls of another file may have used up this second's stacks.
  beforeEach(() => void vi.advanceTimersByTime(3_600_000));

  it.each([
    ["refused", refuse(403, "forbidden"), "forbidden"],
    ["retried", broken, "network"],
    ["ended by a timer", silent, "deadline"],
  ])("for each call of a shared request that is %s, although nobody awaits it", async (_, script, code) => {
    const { client } = scripted(script);
    const errors: unknown[] = [];
    const first = (): void => void client.put("a", "1").catch((error: unknown) => errors.push(error));
    const second = (): void => void client.delete("b").catch((error: unknown) => errors.push(error));
    first();
    second();
    await vi.advanceTimersByTimeAsync(20_000);
    expect(errors).toMatchObject([{ code }, { code }]);
    expect(errors.map(topOf)).toEqual([expect.stringContaining("at first"), expect.stringContaining("at second")]);
    expect(errors.map(messageOf)).toEqual([
      expect.stringMatching(/^put\("a"\): /),
      expect.stringMatching(/^delete\("b"\): /),
    ]);
  });

  it("for an awaited call after more calls than are recorded", async () => {
    const { client } = scripted(refuse(403, "forbidden"));
    async function caller(): Promise<void> {
      await client.get("a");
    }
    const errors = await within(1000, Promise.all(Array.from({ length: 1500 }, async () => caller().catch(topOf))));
    expect(new Set(errors as string[])).toEqual(
      new Set([expect.stringMatching(/at caller /), expect.stringMatching(/at async caller /)]),
    );
  });

  it.each<[string, (synod: Synod) => Promise<unknown>]>([
    ['queue("q").pause()', async (synod) => synod.queue("q").pause()],
    ['workflow("w").start()', async (synod) => synod.workflow("w").start("private")],
    ['service("s").pick()', async (synod) => synod.service("s").pick()],
    ['watch({ prefix: "p" })', async (synod) => synod.watch({ prefix: "p" }).next()],
    ['history({ key: "k" })', async (synod) => synod.history({ key: "k" }).next()],
    ["leases()", async (synod) => synod.leases().next()],
    ["limits()", async (synod) => synod.limits().next()],
    ['add("c")', async (synod) => synod.add("c", 1)],
    ['once("o")', async (synod) => synod.once("o", { ttl: 1 }, () => 1)],
    ['limit("l")', async (synod) => synod.limit("l", { limit: 1, per: 1 })],
    ['peekLimit("l")', async (synod) => synod.peekLimit("l", { limit: 1, per: 1 })],
    ['resetLimit("l")', async (synod) => synod.resetLimit("l")],
    ['workflow("w").find("k")', async (synod) => synod.workflow("w").find("k")],
    ['deletePrefix("p")', async (synod) => synod.deletePrefix("p")],
    ['get("t")', async (synod) => synod.transact(async (transaction) => transaction.get("t"))],
    ['work("q")', async (synod) => synod.work("q", { sigterm: false }, () => 1).finished],
  ])("for %s", async (call, run) => {
    // The calls of the test before have used up this second's stacks.
    vi.advanceTimersByTime(60_000);
    const error = await within(0, run(scripted(refuse(403, "forbidden")).client));
    expect(messageOf(error)).toBe(
      `${call}: forbidden. Pass a \`token\` with this permission. \`synod token create\` makes one`,
    );
    expect(topOf(error)).toContain("call-site.test.ts");
  });
});

describe("an error in a result names its call, and begins at the caller", () => {
  it("in a batch", async () => {
    const refused = { status: 412, problem: problemOf(412, "precondition-failed", { detail: "no" }) };
    const { client } = scripted(() => ({ results: [written, refused, refused] }));
    const [key, present] = [new TextEncoder().encode("ü"), { if: "present" }] as const;
    const results = await client.batch([op.put("a", "1"), op.delete("b", present), op.put(key, "1", present)]);
    expect(results).toMatchObject([
      { revision: written.revision },
      { status: 412, message: expect.stringMatching(/^batch\(\): op.delete\("b"\): no/) as unknown },
      { status: 412, message: expect.stringMatching(/^batch\(\): op.put\("ü"\): no/) as unknown },
    ]);
    expect(topOf(results[1])).toContain("call-site.test.ts");
  });

  it("of a rate limit that cannot be reached", async () => {
    const taking = scripted(broken).client.limit("l", { limit: 1, per: 1, ifUnreachable: "allow" });
    await vi.advanceTimersByTimeAsync(20_000);
    const { allowed, error } = await taking;
    expect([allowed, messageOf(error)]).toEqual([true, expect.stringMatching(/^limit\("l"\): /)]);
    expect(topOf(error)).toContain("call-site.test.ts");
  });
});

it("an error keeps the cause that `fetch` has thrown", async () => {
  const error = await within(20_000, scripted(broken).client.get("a"));
  expect(error).toMatchObject({ code: "network", cause: expect.any(Error) as unknown });
});

it("a spy on `txn` sees `deletePrefix`", async () => {
  const { client } = scripted(refuse(403, "forbidden"));
  const txn = vi.spyOn(client, "txn");
  await within(0, client.deletePrefix("p"));
  expect(txn).toHaveBeenCalledOnce();
});

it.each<readonly unknown[]>([
  ["http://synod.test", "hush"],
  ["hush"],
  ["synod.test?token=hush"],
  ["me:hush@synod.test"],
  ["wss://me:hush@synod.test"],
  ["https://me:hush@synod.test"],
  ["http://synod.test", { headers: "Bearer hush" }],
  ["http://synod.test", { headers: { authorization: "Bearer hush\nx" } }],
])("the constructor refuses %j %j without printing the secret", (...args) => {
  const construct = (): unknown => Reflect.construct(Synod, args);
  expect(construct).toThrow(SynodError);
  expect(construct).not.toThrow("hush");
});

it("the constructor quotes a wrong option, unless it is a secret", () => {
  expect(() => new Synod("http://127.0.0.1", { token: 1234 as never })).toThrow(/not a value of the type Number$/);
  expect(() => new Synod("http://127.0.0.1", { namespace: 1234 as never })).toThrow(/not 1234$/);
});

it("the code of an error, not its wording, decides where the message names the call", async () => {
  const { client } = scripted(refuse(400, "invalid-body", { detail: "put: no" }));
  await expect(client.put("a", "1", { ttl: 0 })).rejects.toThrow(/^put: ttl must .* \(in put\("a"\)\)$/);
  await expect(client.put("a", 1 as never)).rejects.toThrow(/ \(in put\("a"\)\)$/);
  expect(messageOf(await within(0, client.put("a", "1")))).toBe('put("a"): put: no');
});

it.each([
  [{ ns: "default", on: "keys" }, true],
  [{ ns: "default-2", on: "keys" }, false],
  [{ ns: "default", on: "everything" }, false],
  [undefined, false],
])("for the missing permission %j, the command suggests --namespace: %s", async (missing, isSuggested) => {
  const { client } = scripted(refuse(403, "forbidden", { missing }));
  const error = await within(
    0,
    explained(async () => client.get("a")),
  );
  expect(messageOf(error).includes("--namespace")).toBe(isSuggested);
});

it("an error that the user's callback throws is not replaced", async () => {
  const own = new SynodError("conflict", "mine");
  expect(
    await within(
      0,
      scripted().client.transact(async () => Promise.reject(own)),
    ),
  ).toBe(own);
});

it("the error of `proclaim` does not show the value", async () => {
  const { client } = scripted(() => ({ name: "a", token: 2 }), refuse(403, "forbidden"));
  const seat = await client.stand("a", { value: "1" });
  expect(messageOf(await within(0, seat.proclaim("private")))).toContain(".proclaim(): forbidden");
  client.close();
});

it("the command names its variable in the place of the library's option `token`", async () => {
  const { client } = scripted(refuse(401, "unauthorized"));
  await expect(client.get("a")).rejects.toThrow("(option `token`)");
  await expect(explained(async () => client.get("a"))).rejects.toThrow("unauthorized (set SYNOD_TOKEN) (");
});

it("an unknown outcome is part of the message", async () => {
  expect(messageOf(await within(20_000, scripted(silent).client.put("a", "1")))).toContain("may have been applied");
});

describe("the advice does not depend on the wording of an error", () => {
  it("for a delay that is a time", async () => {
    const { client } = scripted(refuse(400, "invalid-body"));
    expect(messageOf(await within(0, client.enqueue("q", 1, { delay: 1.8e12 })))).toContain("seconds from now");
    expect(messageOf(await within(0, client.enqueue("q", 1, { delay: 5 })))).toBe('enqueue("q"): invalid-body');
  });

  it("for a full namespace, where deleting makes no room for decisions", async () => {
    const { client } = scripted(refuse(403, "quota-exceeded"));
    expect(messageOf(await within(0, client.put("a", "1")))).toContain("Delete data");
    expect(messageOf(await within(0, client.decide("a", "1")))).toBe('decide("a"): quota-exceeded');
  });

  it("for a closed client", async () => {
    const { client } = scripted(silent);
    const messages = Promise.all([client.get("a").catch(messageOf), client.put("a", "1").catch(messageOf)]);
    await vi.advanceTimersByTimeAsync(10);
    client.close();
    for (const message of await messages) expect(message).toContain("Await all calls");
  });

  it("for a broken connection", async () => {
    expect(messageOf(await within(20_000, scripted(broken).client.get("a")))).toContain("Check that Synod runs");
  });

  it("for a wrong address, whose message has its own advice", async () => {
    const fetch: Fetch = async () => Promise.reject(new Error("ECONNREFUSED"));
    const error = await within(20_000, new Synod("http://127.0.0.1:1", { fetch }).get("a"));
    expect(messageOf(error)).toMatch(/check the address, and that Synod runs$/);
  });
});

it.each([
  ["absent", /refused\. The key exists already\. Outside a batch/],
  ["present", /refused\. Outside a batch/],
  [{ revision: 1 }, /refused\. Read the key again and retry\. Outside a batch/],
] as const)("a failed condition %j gets advice that fits it", async (condition, advice) => {
  const failed = { status: 412, problem: { ...problemOf(412, "precondition-failed"), detail: "refused" } };
  const { client } = scripted(batchOf(failed));
  await expect(client.put("a", "1", { if: condition })).rejects.toThrow(advice);
  await expect(client.delete("a", { if: condition })).rejects.toThrow(advice);
});

describe("a common mistake", () => {
  /** The client as a JavaScript program sees it. */
  type Loose = Record<string, (...args: readonly unknown[]) => unknown>;
  const call = async (method: string, args: readonly unknown[]): Promise<unknown> =>
    (scripted(batchOf(written)).client as unknown as Loose)[method]?.(...args);

  it.each<[string, readonly unknown[], string]>([
    ["put", ["a", { x: 1 }], "json(value)"],
    ["put", ["a", 1], "json(value)"],
    ["put", ["a"], "call delete"],
    ["put", ["a", Promise.resolve("1")], "missing await"],
    ["put", ["a", "1", { ttl: "30s" }], "seconds"],
    ["put", ["a", "1", { lease: { id: "7" } }], "lease.id"],
    ["put", ["a", "1", { if: 3 }], "{ revision: 3 }"],
    ["get", ["a", { maxAge: "5m" }], "seconds"],
    ["get", [undefined], "unset variable"],
    ["get", [7], "String(key)"],
    ["get", ["a", { signal: new AbortController() }], "controller.signal"],
    ["list", [], '"" for all keys'],
    ["batch", [[Promise.resolve()]], "op.put"],
    ["lock", ["a", () => undefined], "no callback"],
    ["enqueue", [{ to: "a" }, "mail"], "first argument"],
    ["enqueue", ["mail", 1, { delay: new Date(0) }], "seconds from now"],
    ["put", ["a", "1", { ttl: 1_798_974_456_640 }], "is a duration, so pass the seconds from now"],
    ["put", ["a", "1", { ttl: 1.5 }], "pass a whole number of seconds"],
    ["job", [{ id: "q:1-0" }], "its id"],
    ["renewLease", [{ id: "7" }], "its id"],
    ["lock", [{ ttl: 5 }], "first argument"],
    ["lock", [["a", "b"]], "in the same order"],
    ["stand", [["a", "b"], { value: "" }], "one call for each name"],
    ["enqueue", [["a", "b"], 1], "one call for each name"],
    ["work", ["q", { concurrency: "4" }, () => 1], "Number(text)"],
  ])("in %s %j is refused with %s", async (method, args, remedy) => {
    await expect(call(method, args)).rejects.toThrow(remedy);
  });

  it.each<[string, () => unknown]>([
    ["did you mean 30?", async () => call("lock", ["a", { ttl: 30_000 }])],
    ["10 days: did you mean 900?", async () => call("put", ["a", "1", { ttl: 15 * 60 * 1000 }])],
    ["did you mean 86400?", async () => call("enqueue", ["q", {}, { delay: 86_400_000 }])],
  ])("that may be meant gets only the warning: %s", async (remedy, run) => {
    const warn = vi.spyOn(console, "warn").mockReturnValue();
    expect(await within(0, Promise.resolve(run()))).not.toMatchObject({ code: "invalid-argument" });
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(remedy));
  });
});

it("the constructor takes the address and the options in one object, and still takes a binding with a url", async () => {
  const fetch = vi.fn<Fetch>(async () => Response.json({ results: [written] }));
  await new Synod({ url: "http://synod.test", token: "secret", namespace: "shop", fetch }).put("a", "1");
  await new Synod(
    Object.assign(Object.create({ fetch }) as { readonly fetch: Fetch }, { url: "http://other.test" }),
  ).put("a", "1");
  expect(fetch.mock.calls).toMatchObject([
    ["http://synod.test/ns/shop/batch", { headers: { authorization: "Bearer secret" } }],
    ["http://synod/batch", {}],
  ]);
  expect(() => new Synod({ url: undefined as unknown as string })).toThrow("the url is missing");
});
