/** The bodies that a gateway holds and has under way, in virtual time. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { userKey } from "../../../../src/store/shared/key-space.ts";
import { requestId } from "../../../../src/support/brand.ts";
import { utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { firstValue } from "../../../../workers/compat/etcd/json.ts";
import { bodyOf, lengthOf } from "../../../../workers/http/bodies/bodies.ts";
import { roomOf, withBodyBudget } from "../../../../workers/http/bodies/large-bodies.ts";
import { askReplicas } from "../../../../workers/replica-client/stages.ts";
import { contextWithTimers } from "../../../support/gateway/context.ts";
import { trafficOf } from "../../../support/gateway/http.ts";

const [KiB, MiB] = [1024, 1024 * 1024];
const digits = new Uint8Array(3 * MiB).fill(0x31);
const { bodyWaitMs, largeBodyMs } = limits.memory;
const refused = "overloaded not-applied";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] }));
afterEach(() => void vi.useRealTimers());

async function pass(ms = 0): Promise<void> {
  await vi.advanceTimersByTimeAsync(ms);
  await new Promise((resolve) => setImmediate(resolve));
}

interface Upload {
  readonly request: Request;
  readonly sender: WritableStreamDefaultWriter<Uint8Array>;
  readonly response: PromiseWithResolvers<void>;
  /** `waits`, `under way`, `answered`, or the code and outcome of its problem. */
  state: string;
}

interface Options {
  /** Null for a chunked body. Default: the bytes that are sent. */
  readonly announced?: number | null;
  readonly namespace?: string;
  readonly path?: string;
  readonly read?: (request: Request) => Promise<unknown>;
}

class Gateway {
  readonly uploads: Upload[] = [];
  readonly context = { ...contextWithTimers(async () => null) };

  get states(): readonly string[] {
    return this.uploads.map(({ state }) => state);
  }

  count(state: string): number {
    return this.states.filter((one) => one === state).length;
  }

  /** Begins `count` requests, of whose bodies `sent` bytes arrive. @returns the last one. */
  async send(count: number, sent: number, options: Options = {}): Promise<Upload> {
    for (let left = count; left > 0; left -= 1) this.uploads.push(this.#begin(sent, options));
    await pass();
    return this.uploads.at(-1) as Upload;
  }

  #begin(sent: number, { announced = sent, namespace = "n", path = "/kv/k", read }: Options): Upload {
    const { readable: body, writable } = new TransformStream<Uint8Array, Uint8Array>();
    const headers = announced === null ? {} : { "content-length": String(announced) };
    const init = { method: path.startsWith("/kv/") ? "PUT" : "POST", headers, body, duplex: "half" } as RequestInit;
    const request = new Request(`http://synod.invalid${path}`, init);
    const upload: Upload = { request, sender: writable.getWriter(), response: Promise.withResolvers(), state: "waits" };
    const handle = async (): Promise<void> => {
      await (read?.(request) ?? bodyOf(request, 3 * MiB));
      upload.state = "under way";
      await upload.response.promise;
      upload.state = "answered";
    };
    Promise.resolve(
      withBodyBudget(request, () => ({ ...this.context, namespace, traffic: trafficOf(request) }), handle),
    ).catch(
      ({ code, options }: { code: string; options?: { outcome: string } }) =>
        (upload.state = `${code} ${options?.outcome}`),
    );
    upload.sender.write(digits.subarray(0, sent)).catch(() => undefined);
    if (sent === (announced ?? sent)) upload.sender.close().catch(() => undefined);
    return upload;
  }
}

describe("[G41] a body", () => {
  it.each([MiB, null])("of the length %s waits in order until earlier requests end or fail", async (announced) => {
    const gateway = new Gateway();
    await gateway.send(5, MiB, { announced });
    expect(gateway.states).toEqual(["under way", "under way", "waits", "waits", "waits"]);
    gateway.uploads[0]?.response.resolve();
    gateway.uploads[1]?.response.reject(new Error("refused"));
    await pass();
    expect(gateway.states.slice(2)).toEqual(["under way", "under way", "waits"]);
  });

  it("of the largest size starts at once if it is alone", async () => {
    expect((await new Gateway().send(1, limits.requests.keysBodyBytes)).state).toBe("under way");
  });

  it("waits in etcd's API", async () => {
    const read = async (request: Request) => firstValue(request.body, MiB, 0, roomOf(request));
    const gateway = new Gateway();
    await gateway.send(2, MiB);
    expect((await gateway.send(1, 16 * KiB, { read })).state).toBe("waits");
  });

  it("is counted while it is measured for an API token", async () => {
    const gateway = new Gateway();
    await gateway.send(16, MiB);
    const read = async (request: Request) => lengthOf(request, MiB);
    expect((await gateway.send(1, 16 * KiB, { announced: null, read })).state).toBe(refused);
  });

  it("is refused after 2.5 s without a turn, and then takes none", async () => {
    const gateway = new Gateway();
    await gateway.send(4, MiB);
    await pass(bodyWaitMs - 1);
    await gateway.send(1, MiB);
    expect(gateway.count("waits")).toBe(3);
    await pass(1);
    gateway.uploads[0]?.response.resolve();
    await pass();
    expect(gateway.states).toEqual(["answered", "under way", refused, refused, "under way"]);
  });

  it("does not wait behind larger ones up to 8 KiB, and never waits up to 1 KiB", async () => {
    const gateway = new Gateway();
    await gateway.send(20, MiB);
    expect((await gateway.send(1, 8 * KiB + 1)).state).toBe(refused);
    expect((await gateway.send(256, 8 * KiB)).state).toBe("under way");
    expect((await gateway.send(1, KiB + 1)).state).toBe("waits");
    for (const announced of [KiB, null]) expect((await gateway.send(1, KiB, { announced })).state).toBe("under way");
  });

  it("of renewals does not wait behind large values", async () => {
    const gateway = new Gateway();
    await gateway.send(16, MiB);
    expect((await gateway.send(1, 64 * KiB, { path: "/ns/n/attempts" })).state).toBe("under way");
  });

  it.each([
    ["/kv/k", "/decisions"],
    ["/kv/k", "/services"],
    ["/kv/k", "/nodes/a/results"],
    ["/kv/k", "/limits"],
    ["/attempts", "/services"],
    ["/attempts", "/limits"],
    ["/decisions", "/attempts"],
  ])("does not wait behind a burst to %s if it goes to %s", async (busy, path) => {
    const gateway = new Gateway();
    await gateway.send(16, MiB, { path: busy });
    expect((await gateway.send(1, 16 * KiB, { path })).state).toBe("under way");
  });

  it("that ends gives turns to all bodies that then fit", async () => {
    const gateway = new Gateway();
    const first = await gateway.send(1, 2 * MiB);
    await gateway.send(3, MiB);
    first.response.resolve();
    await pass();
    expect(gateway.states).toEqual(["answered", "under way", "under way", "waits"]);
  });

  it("gets the room of many cancelled requests at once", async () => {
    const gateway = new Gateway();
    await gateway.send(16, 16 * KiB);
    await gateway.send(1, 2 * MiB);
    await pass(largeBodyMs);
    expect((await gateway.send(1, MiB)).state).toBe("under way");
  });

  it("does not wait for a namespace that hangs", async () => {
    const gateway = new Gateway();
    await gateway.send(1, 2 * MiB - 1);
    for (let count = 0; count < 30; count += 1) await gateway.send(1, MiB);
    await gateway.send(1500, 8 * KiB);
    expect((await gateway.send(1, 3 * MiB, { namespace: "other" })).state).toBe("under way");
  });

  it("does not wait for a request that has gone on to wait for a lock", async () => {
    const gateway = new Gateway();
    const waiter = await gateway.send(1, 2 * MiB);
    const upload = await gateway.send(1, MiB);
    roomOf(waiter.request)?.release();
    await pass();
    expect(upload.state).toBe("under way");
  });

  it.each([1, -1])("gets the room of a cancelled request after 5 s, with a clock in direction %i", async (sign) => {
    const gateway = new Gateway();
    await gateway.send(1, 2 * MiB);
    vi.setSystemTime(Date.now() + sign * (largeBodyMs - 1));
    expect((await gateway.send(1, MiB)).state).toBe("waits");
    vi.setSystemTime(Date.now() + sign);
    expect((await gateway.send(1, MiB)).state).toBe("under way");
    expect(gateway.count("waits")).toBe(0);
  });

  it("does not wait for a request of the isolate if promises may not cross requests", async () => {
    const gateway = new Gateway();
    gateway.context.coalesces = false;
    await gateway.send(17, MiB);
    expect([gateway.count("under way"), gateway.count(refused)]).toEqual([16, 1]);
  });
});

describe("[G41] slow senders", () => {
  it("take no turn, and no room for what they have only announced", async () => {
    const gateway = new Gateway();
    await gateway.send(20, 200_000, { announced: 3 * MiB });
    expect((await gateway.send(2, MiB)).state).toBe("under way");
  });

  it("that fill their lane delay no body up to 128 KiB, and larger ones only until they have stalled", async () => {
    const gateway = new Gateway();
    await gateway.send(16, MiB, { announced: 3 * MiB });
    expect((await gateway.send(1, 128 * KiB)).state).toBe("under way");
    expect((await gateway.send(1, MiB)).state).toBe(refused);
    await pass(largeBodyMs);
    expect((await gateway.send(1, MiB)).state).toBe("under way");
  });

  it("free their room when they disconnect", async () => {
    const gateway = new Gateway();
    await (await gateway.send(16, MiB, { announced: 3 * MiB })).sender.abort();
    await pass();
    expect((await gateway.send(1, MiB)).state).toBe("under way");
  });
});

describe("[L17] of 1,000 bodies of 64 KiB at once", () => {
  it.each([
    [1, 16, 2],
    [100, 32, 8],
  ])(
    "in %i namespaces, a gateway keeps at most %i MiB, and decodes %i MiB",
    async (namespaces, keptMiB, decodedMiB) => {
      const gateway = new Gateway();
      for (let at = 0; at < namespaces; at += 1)
        await gateway.send(1000 / namespaces, 64 * KiB, { namespace: `n${at}` });
      expect(gateway.count("under way")).toBe(decodedMiB * 16);
      expect(gateway.count(refused)).toBeGreaterThanOrEqual(1000 - keptMiB * 16);
      // Each body that was kept gets its turn, and none leaves a trace.
      while (gateway.count("under way") > 0) {
        for (const { state, response } of gateway.uploads) if (state === "under way") response.resolve();
        await pass();
      }
      expect(gateway.count("answered") + gateway.count(refused)).toBe(1000);
      expect((await gateway.send(16, MiB, { namespace: "n0" })).state).toBe("waits");
      expect(vi.getTimerCount()).toBe(14);
    },
  );
});

it("[G41] a write has only the time that the wait of its body has left", async () => {
  const gateway = new Gateway();
  const first = await gateway.send(1, 2 * MiB);
  const { request } = await gateway.send(1, MiB);
  await pass(2_000);
  first.response.resolve();
  await pass();
  const timeoutsMs: number[] = [];
  const context = contextWithTimers(async (_port, _to, _message, timeoutMs) => (timeoutsMs.push(timeoutMs), null));
  const operation = { type: "delete", key: userKey(utf8("k")), condition: { type: "always" } } as const;
  const client = { request, isAudited: false, address: () => null };
  const written = askReplicas({ ...context, client }, { type: "write", id: requestId("w"), operation });
  await Promise.all([expect(written).rejects.toThrow("no replica answered"), pass(100)]);
  expect(timeoutsMs[0]).toBe(limits.gateway.gatewayMs - 2_000);
});

describe("[L45] bodies and the isolate's budget", () => {
  it("count as held, and twice more while they are under way", async () => {
    const gateway = new Gateway();
    const { budget } = gateway.context.memory;
    await gateway.send(3, MiB);
    expect(budget.bytes).toBe((3 + 2 * 2) * MiB);
    for (const { response } of gateway.uploads) response.resolve();
    await pass();
    expect(budget.bytes).toBe(0);
  });

  it("leave the budget at a replica's next event if their requests never end", async () => {
    const gateway = new Gateway();
    const { budget } = gateway.context.memory;
    await gateway.send(1, MiB);
    await pass(largeBodyMs);
    budget.share("replica", Date.now()).renew(Date.now());
    expect(budget.bytes).toBe(0);
  });

  it("get only their reserve while replicas fill the budget, and the largest one still starts", async () => {
    const gateway = new Gateway();
    gateway.context.memory.budget.share("replica", 0).hold("snapshot", limits.memory.isolateBufferBytes);
    await gateway.send(1, limits.requests.keysBodyBytes);
    await gateway.send(1, 2 * MiB);
    await gateway.send(1, MiB, { namespace: "other" });
    await gateway.send(1, limits.memory.uncountedBodyBytes);
    expect(gateway.states).toEqual(["under way", refused, "waits", "under way"]);
    gateway.uploads[0]?.response.resolve();
    await pass();
    expect(gateway.states[2]).toBe("under way");
  });
});
