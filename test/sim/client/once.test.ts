/** `once` in virtual time: clocks, timeouts, and work that fails. */
import { inspect } from "node:util";
import { afterAll, expect, it, onTestFinished, vi } from "vitest";
import type { SynodError } from "../../../src/client/index.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { deployment, pause } from "../../unit/client/deployment.ts";
import { useVirtualTime, within } from "../../unit/client/scripted-server.ts";
import { spyOnWarnings } from "../../unit/client/warnings.ts";

useVirtualTime();
afterAll(digestAtOnce());

/** `AbortSignal.timeout` in virtual time. */
function timeout(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort("timeout"), ms);
  return controller.signal;
}

it.each([-3_600_000, 3_600_000])("[G20] the ttl runs from the work's end, by a server %i ms ahead", async (ms) => {
  const synod = deployment(ms)(undefined, { share: true });
  const work = async () => pause(5_000).then(() => ({ seconds: 30.5 }));
  await within(5_000, synod.once("k", { ttl: ({ seconds }) => seconds }, work));
  // The key outlives its ttl, as that of an older client does after an outage.
  await synod.put("k", (await synod.get("k"))?.text() ?? "");
  const callTwice = async () => Promise.all([1, 2].map(async () => synod.once("k", { ttl: 60 }, () => "new")));
  await vi.advanceTimersByTimeAsync(29_000);
  expect(await within(1_000, callTwice())).toEqual([{ seconds: 30.5 }, { seconds: 30.5 }]);
  expect(await within(1_000, callTwice())).toEqual(["new", "new"]);
});

it("[G20] an outage after the work does not lengthen the ttl", async () => {
  let delay = Promise.resolve();
  const synod = deployment()(async (_, send) => delay.then(send));
  const options = { ttl: 20, lockTtl: 600 };
  const first = synod.once("k", options, () => ((delay = pause(10_000)), "first"));
  expect(await within(20_000, first)).toBe("first");
  const second = synod.once("k", options, () => "second");
  expect(await within(1_000, second)).toBe("second");
});

it("[G20] slow responses before the work do not shorten the ttl", async () => {
  const client = deployment();
  const slow = client(async (_, send) => (await Promise.all([send(), pause(1_000)]))[0]);
  const call = slow.once("k", { ttl: 60 }, () => Date.now());
  const result = (await within(10_000, call)) as number;
  expect((await client().get("k"))?.json()).toEqual({ freshUntil: result + 60_000, result });
});

it.each([-60_000, 60_000])("[G20] a clock that is set by %i ms during the work has no effect", async (ms) => {
  const synod = deployment()();
  const began = Date.now();
  const ttl = (): number => (vi.setSystemTime(began), 600);
  const call = synod.once("k", { ttl }, () => void vi.setSystemTime(began + ms));
  await within(1_000, call);
  expect((await synod.get("k"))?.json()).toEqual({ freshUntil: began + 600_000 });
});

it("[G20] a result replaces a value that was put during the work", async () => {
  const synod = deployment()();
  const call = synod.once("k", { ttl: 60 }, async () => synod.put("k", "other").then(() => "result"));
  expect(await within(1_000, call)).toBe("result");
});

it("[G20] a waiter without a watch finds the result when it gets the lock", async () => {
  const client = deployment();
  await within(
    1_000,
    client().once("k", { ttl: 60 }, async () => pause(3_000).then(() => "first")),
  );
  const waiter = client(async ({ url }, send) =>
    url.includes("/watch") ? new Response(null, { status: 403 }) : send(),
  );
  expect(
    await within(
      5_000,
      waiter.once("k", { ttl: 60 }, () => "second"),
    ),
  ).toBe("first");
});

it("[G23] a burst watches at most 100 free keys, and still gets the result of a held one by its watch", async () => {
  const client = deployment();
  const first = client().once("held", { ttl: 60 }, async () => pause(3_000).then(() => "first"));
  await within(1_000, first);
  const watched: (string | null)[] = [];
  const synod = client(async ({ url }, send) => {
    if (url.includes("/watch")) watched.push(new URL(url).searchParams.get("key"));
    return send();
  });
  const free = Array.from({ length: 150 }, (_, at) => `k${at}`);
  const calls = [...free, "held"].map(async (key) =>
    synod.once(key, { ttl: 60 }, async () => pause(500).then(() => key)),
  );
  expect(await within(5_000, Promise.all(calls))).toEqual([...free, "first"]);
  expect(watched).toContain("held");
  expect(watched.length).toBeLessThanOrEqual(101);
});

it("[G23] in a Worker, a burst asks for few locks at a time, and calls of one key share a watch", async () => {
  vi.stubGlobal("WebSocketPair", class {});
  onTestFinished(() => void vi.unstubAllGlobals());
  const counts = { watches: 0, asking: 0, mostAsking: 0 };
  const line = async ({ url, method }: Request, send: () => Promise<Response>): Promise<Response> => {
    counts.watches += Number(url.includes("/watch"));
    if (method !== "POST" || !url.includes("/locks/")) return send();
    counts.mostAsking = Math.max(counts.mostAsking, (counts.asking += 1));
    await pause(100);
    return send().finally(() => (counts.asking -= 1));
  };
  const synod = deployment()(line, { share: true, waitUntil: () => undefined });
  const keys = Array.from({ length: 240 }, (_, at) => `k${at < 40 ? 0 : at}`);
  const calls = keys.map(async (key) => synod.once(key, { ttl: 60 }, () => key));
  expect(await within(5_000, Promise.all(calls))).toEqual(keys);
  expect(counts.watches).toBeLessThanOrEqual(100);
  expect(counts.mostAsking).toBeLessThanOrEqual(100 + 64);
});

it("[G14] in a Worker, a call does not wait for the turn of an earlier request", async () => {
  vi.stubGlobal("WebSocketPair", class {});
  onTestFinished(() => void vi.unstubAllGlobals());
  let isCancelled = true;
  const line = async ({ url }: Request, send: () => Promise<Response>): Promise<Response> =>
    isCancelled && !url.includes("/batch") ? new Promise<never>(() => undefined) : send();
  const synod = deployment()(line, { waitUntil: () => undefined });
  const once = async (result: string): Promise<string> => synod.once("k", { ttl: 60 }, () => result);
  expect(await within(100, once("first"))).toBe("pending");
  isCancelled = false;
  expect(await within(1_000, once("second"))).toBe("second");
});

it.each([1, 30])("[G22] callers with timeouts recover from one slow run (%i clients)", async (count) => {
  const client = deployment();
  const clients = Array.from({ length: count }, () => client());
  let runs = 0;
  const work = async (signal: AbortSignal): Promise<string> => {
    signal.throwIfAborted();
    return pause((runs += 1) === 1 ? 600_000 : 2_000).then(() => "rates");
  };
  const calls: unknown[] = [];
  for (let at = 0; at < 30; at += 1) {
    calls.push(clients[at % count]?.once("k", { ttl: 300, signal: timeout(10_000) }, work).catch(String));
    await vi.advanceTimersByTimeAsync(900);
  }
  expect([await within(20_000, Promise.all(calls.slice(3))), runs]).toEqual([Array(27).fill("rates"), 2]);
});

it("[G22] a caller that has left the wait list takes over, also after an outage", async () => {
  const client = deployment();
  const holder = await client().lock("k:once", { ttl: 600 });
  let isDown = false;
  const synod = client(async (_, send) => (isDown ? Promise.reject(new Error("reset")) : send()));
  const call = synod.once("k", { ttl: 60, signal: timeout(600_000) }, (_signal) => "late");
  expect(await within(5_000, call)).toBe("pending");
  isDown = true;
  await holder.release();
  expect(await within(40_000, call)).toBe("pending");
  isDown = false;
  expect(await within(15_000, call)).toBe("late");
});

it("[G22] after a failure, a call without a signal goes first, and an aborted call gets no turn", async () => {
  const synod = deployment()();
  const signals = { first: undefined, patient: undefined, recent: timeout(60_000), aborted: timeout(500) };
  const ran: string[] = [];
  for (const [name, signal] of Object.entries(signals)) {
    const work = async (_signal: AbortSignal): Promise<never> => {
      ran.push(name);
      await pause(2_000);
      throw new Error("failed");
    };
    await within(100, synod.once("k", { ttl: 60, signal }, work));
  }
  await vi.advanceTimersByTimeAsync(10_000);
  expect(ran).toEqual(["first", "patient", "recent"]);
});

it("[G23] 60 callers whose work fails read twice each, and get their own errors", async () => {
  let reads = 0;
  const synod = deployment()(async ({ url }, send) => ((reads += Number(url.endsWith("/batch"))), send()));
  const errors = Array.from({ length: 60 }, (_, at) => new Error(`failure ${at}`));
  const calls = errors.map(async (error) =>
    synod.once("k", { ttl: 60 }, async () => Promise.reject(error)).catch((thrown: unknown) => thrown),
  );
  expect([await within(10_000, Promise.all(calls)), reads]).toEqual([errors, 120]);
});

it.each(["network", "lock-lost", "invalid-value", "invalid-argument"])(
  "[G24] %s carries the result, but does not print it",
  async (code) => {
    let isDown = false;
    const synod = deployment()(async (_, send) => (isDown ? Promise.reject(new Error("reset")) : send()));
    const result = {
      token: "secret",
      seconds: code === "invalid-argument" ? NaN : 60,
      id: code === "invalid-value" ? 1n : 1,
    };
    const work = async (): Promise<typeof result> => {
      if (code === "lock-lost") await synod.breakLock("k:once");
      isDown = code === "network";
      return result;
    };
    const error = (await within(
      60_000,
      synod.once("k", { ttl: ({ seconds }) => seconds, lockTtl: 600 }, work),
    )) as SynodError;
    expect(error.code).toMatch(code === "network" ? /network|deadline/ : code);
    expect(error.details["result"]).toBe(result);
    expect(inspect(error) + JSON.stringify(error)).not.toContain("secret");
  },
);

it.each([
  ["a Response", () => new Response("sent"), 'a Response in "result"'],
  ["a Set", () => ({ roles: new Set(["admin"]) }), 'a Set in "result.roles"'],
  ["NaN", () => ({ price: Number("n/a") }), 'NaN in "result.price"'],
])("[G24] %s in the result fails all callers, and the work runs only once in its ttl", async (_, result, field) => {
  const client = deployment();
  const work = vi.fn<() => Promise<unknown>>(async () => pause(500).then((): unknown => result()));
  const call = async (synod = client()): Promise<unknown> =>
    synod.once("k", { ttl: 60 }, work).catch((error: unknown) => error);
  const refusal = { code: "invalid-value", message: expect.stringContaining(field) as string };

  const shared = client();
  const together = await within(5_000, Promise.all([call(shared), call(shared), call(shared), call()]));
  expect([together, await within(1_000, call())]).toMatchObject([[refusal, refusal, refusal, refusal], refusal]);
  expect(work).toHaveBeenCalledTimes(1);

  await vi.advanceTimersByTimeAsync(55_000);
  const corrected = client().once("k", { ttl: 60 }, () => "corrected");
  expect(await within(1_000, corrected)).toBe("corrected");
});

it("[G21] work that hangs before it has used its signal keeps the lock for lockTtl after an abort", async () => {
  const client = deployment();
  const aborted = client().once("k", { ttl: 60, lockTtl: 20, signal: timeout(1_500) }, async () => never());
  await within(100, aborted);
  const next = client().once("k", { ttl: 60 }, () => "next");
  expect([await within(1_400, aborted), await within(19_900, next)]).toEqual(["timeout", "pending"]);
  expect(await within(200, next)).toBe("next");
});

it("[G21] work that uses its signal only after the abort finds it aborted", async () => {
  let reason: unknown;
  const work = async (signal: AbortSignal): Promise<void> => pause(5_000).then(() => void (reason = signal.reason));
  await within(5_100, deployment()().once("k", { ttl: 60, signal: timeout(1_500) }, work));
  expect(reason).toBe("timeout");
});

it.each<[string, (signal: AbortSignal) => Promise<string>]>([
  ["returns, as after a look at the caller's signal", async () => pause(5_000).then(() => "a part")],
  ["sees the abort late", async (signal) => pause(5_000).then(() => (signal.aborted ? "a part" : "all"))],
  ["fails", async () => pause(5_000).then(async () => Promise.reject(new Error("failed")))],
])("[G21] work that has not used its signal releases the lock without a result when it %s", async (_, work) => {
  const client = deployment();
  await within(1_500, client().once("k", { ttl: 60, signal: timeout(1_500) }, work));
  const next = client().once("k", { ttl: 60 }, () => "next");
  expect([await within(3_000, next), await within(1_000, next)]).toEqual(["pending", "next"]);
});

it("[G21] work behind a wrapper without parameters is stopped by an abort", async () => {
  const client = deployment();
  const stopped = vi.fn<() => void>();
  const work = async (...[signal]: readonly [AbortSignal]): Promise<never> => {
    signal.addEventListener("abort", stopped);
    return never();
  };
  expect(await within(1_600, client().once("k", { ttl: 60, signal: timeout(1_500) }, work))).toBe("timeout");
  expect(stopped).toHaveBeenCalledOnce();
  expect(
    await within(
      100,
      client().once("k", { ttl: 60 }, () => "next"),
    ),
  ).toBe("next");
});

it("[G21] the work's signal shows the loss of the lock right after a blocked event loop", async () => {
  const synod = deployment()();
  let wasAborted: unknown;
  const call = synod.once("k", { ttl: 60 }, (signal) => {
    vi.setSystemTime(Date.now() + 60_000);
    wasAborted = signal.aborted;
  });
  expect([await within(1_000, call), wasAborted]).toMatchObject([{ code: "lock-lost" }, true]);
});

it("[G21] the work's signal aborts with the loss of the lock", async () => {
  const synod = deployment()();
  let reason: unknown;
  const call = synod.once("k", { ttl: 60 }, async (signal) => {
    signal.addEventListener("abort", () => void (reason = signal.reason));
    return synod.breakLock("k:once").then(async () => never());
  });
  expect([await within(10_000, call), reason]).toMatchObject([{ code: "lock-lost" }, { code: "lock-lost" }]);
});

it.each([60, 30])(
  "[G20] a token that lasts %i s is refreshed once, although its computed ttl is below 1",
  async (seconds) => {
    const client = deployment();
    const refresh = vi.fn<() => Promise<{ readonly expires_in: number }>>(async () =>
      pause(200).then(() => ({ expires_in: seconds })),
    );
    const calls = Array.from({ length: 5 }, async () =>
      client().once("k", { ttl: (token) => token.expires_in - 60 }, refresh),
    );
    expect(await within(900, Promise.all(calls))).toEqual(Array.from({ length: 5 }, () => ({ expires_in: seconds })));
    expect(refresh).toHaveBeenCalledOnce();
  },
);

it("[G24] what the library's own calls return is stored", async () => {
  const synod = deployment()();
  await synod.put("a", "1");
  const results = [synod.run("w:1-0"), await synod.get("a"), await synod.transact((changes) => changes.add("n", 1))];
  const calls = results.map(async (result, at) => synod.once(`k${at}`, { ttl: 60 }, () => result));
  expect(await within(1_000, Promise.all(calls))).toMatchObject([{ id: "w:1-0" }, { key: "a", text: "1" }, undefined]);
});

it("[G21] work that hangs although its signal has aborted does not delay the next caller", async () => {
  const client = deployment();
  const hung = client().once("k", { ttl: 60, signal: timeout(1_500) }, never);
  await within(100, hung);
  const next = client().once("k", { ttl: 60 }, () => "next");
  expect([await within(1_600, next), await within(1, hung)]).toEqual(["next", "timeout"]);
});

/** Hangs, although it has checked its signal. */
const never = async (signal?: AbortSignal): Promise<never> => new Promise(() => signal?.throwIfAborted());

it.each([
  { during: "its work", work: never, result: "timeout" },
  { during: "the release", work: (_signal: AbortSignal) => "result", result: "result" },
])(
  "[G54] a call whose signal aborts at 200 ms during $during waits 200 ms more for the release",
  async ({ work, result }) => {
    const synod = deployment()(async ({ method }, send) => (method === "DELETE" ? never() : send()));
    const call = synod.once<string>("k", { ttl: 60, signal: timeout(200) }, work);
    expect([await within(399, call), await within(1, call)]).toEqual(["pending", result]);
    synod.close();
  },
);

it("[G54] a call whose signal does not abort waits for a slow release", async () => {
  const synod = deployment()(async ({ method }, send) => (method === "DELETE" ? pause(500).then(send) : send()));
  const call = synod.once("k", { ttl: 60, signal: timeout(60_000) }, (_signal) => "result");
  expect([await within(499, call), await within(1, call)]).toEqual(["pending", "result"]);
});

it("[G54] in an outage, the disposal waits 2 s for the release of the lock", async () => {
  spyOnWarnings();
  const closing = deployment()(async ({ method }, send) => (method === "DELETE" ? pause(60_000).then(send) : send()));
  expect(await within(1_000, closing.once("k", { ttl: 60 }, never))).toBe("pending");

  const disposed = closing[Symbol.asyncDispose]();
  expect([await within(1_999, disposed), await within(1, disposed)]).toEqual(["pending", undefined]);
});

it("[G21] a call whose client is closed releases its lock, and the disposal waits for that", async () => {
  const client = deployment();
  const closing = client(async ({ method }, send) => (method === "DELETE" ? pause(300).then(send) : send()));
  const first = closing.once("k", { ttl: 60, lockTtl: 600 }, never);
  expect(await within(1_000, first)).toBe("pending");
  const second = client().once("k", { ttl: 60 }, () => "second");

  const disposed = closing[Symbol.asyncDispose]();
  expect(await within(0, first)).toMatchObject({ code: "closed" });
  expect([await within(299, disposed), await within(1, disposed)]).toEqual(["pending", undefined]);
  expect(await within(1_000, second)).toBe("second");
});
