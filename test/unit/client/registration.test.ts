/** A client that updates its registration, or registers the same instance again. */
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import type { RegisterOptions, Registration, Synod, SynodOptions } from "../../../src/client/index.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { deployment, pause, type Network } from "./deployment.ts";
import { useVirtualTime, within } from "./scripted-server.ts";

useVirtualTime();
afterAll(digestAtOnce());

const register = async (synod: Synod, load: string, instance = "web-1"): Promise<Registration> =>
  synod.register("web", { instance, address: "10.0.0.1", port: 80, meta: { load } });

/** The load that is stored after two times the ttl, or null without an instance. */
async function laterLoad(synod: Synod, instance = "web-1"): Promise<string | null> {
  await vi.advanceTimersByTimeAsync(60_000);
  return (await synod.service("web").instance(instance))?.meta["load"] ?? null;
}

/** Delays the registration or update with this number, counted from 1, by a second. */
function delaying(number: number, what: "request" | "response"): Network {
  let puts = 0;
  return async ({ method }, send) => {
    if (!["PUT", "PATCH"].includes(method) || (puts += 1) !== number) return send();
    return what === "request" ? pause(1_000).then(send) : (await Promise.all([send(), pause(1_000)]))[0];
  };
}

describe("[S15] a client that registers an instance again", () => {
  it.each([false, true])("removes it for good with the last result (in a Worker: %s)", async (isInWorker) => {
    if (isInWorker) vi.stubGlobal("WebSocketPair", Object);
    onTestFinished(() => void vi.unstubAllGlobals());
    const synod = deployment()();
    const [first, last] = [await register(synod, "1"), await register(synod, "2")];
    expect([first.state, last.state]).toEqual(["lost", "registered"]);
    expect([await within(5_000, last.drain()), await laterLoad(synod)]).toEqual([true, null]);
    expect(vi.getTimerCount()).toBe(0);
  });

  it("keeps it when an earlier result is released", async () => {
    const synod = deployment()();
    const first = await register(synod, "1");
    await register(synod, "2");
    expect([await first.release(), await laterLoad(synod)]).toEqual([false, "2"]);
  });

  it("keeps it when an earlier result is released during the call", async () => {
    const synod = deployment()(delaying(2, "response"));
    const first = await register(synod, "1");
    const second = register(synod, "2");
    await within(500, second);
    await first.release();
    expect(await laterLoad(synod)).toBe("2");
  });

  it("still renews the earlier registration if the new one is refused, and those of other instances", async () => {
    const synod = deployment()();
    await register(synod, "1");
    await register(synod, "other", "web-2");
    await expect(register(synod, "x".repeat(1_000))).rejects.toMatchObject({ code: "invalid-body" });
    expect([await laterLoad(synod), await laterLoad(synod, "web-2")]).toEqual(["1", "other"]);
  });

  it.each(["request", "response"] as const)("owns it with the last result after a late %s", async (late) => {
    const synod = deployment()(delaying(1, late));
    const slow = register(synod, "slow");
    await within(500, register(synod, "quick"));
    expect(await laterLoad(synod)).toBe("slow");
    expect([await (await slow).release(), await laterLoad(synod)]).toEqual([true, null]);
  });

  it("owns it although the earlier registration was just restoring the instance", async () => {
    const client = deployment();
    const synod = client(delaying(2, "request"));
    await register(synod, "1");
    await client().service("web").deregister("web-1");
    await vi.advanceTimersByTimeAsync(10_500);
    const second = register(synod, "2");
    expect(await laterLoad(synod)).toBe("2");
    expect([await (await second).release(), await laterLoad(synod)]).toEqual([true, null]);
  });
});

describe("[S35] registration.update", () => {
  const stored = async (synod: Synod) => synod.service("web").instance("web-1");
  const place = { instance: "web-1", address: "10.0.0.1", port: 80 };

  /** Counts the requests by their method. */
  function counting(inner: Network = async (_, send) => send()) {
    const sent = { PUT: 0, PATCH: 0, POST: 0 };
    const network: Network = async (request, send) => {
      if (request.method in sent) sent[request.method as keyof typeof sent] += 1;
      return inner(request, send);
    };
    return { sent, network };
  }

  it("changes only the given fields, and keeps maintenance and the states of checks", async () => {
    const synod = deployment()();
    const checks = [
      { kind: "ttl", id: "beat", ttl: 600 },
      { kind: "plain", id: "disk", status: "passing" },
    ] as const;
    const registration = await synod.register("web", { ...place, tags: ["a"], meta: { old: "1" }, checks });
    const service = synod.service("web");
    await service.report("web-1", "beat", { status: "passing" });
    await service.report("web-1", "disk", { status: "critical" });
    await service.maintenance("web-1", "a new disk");
    const before = await stored(synod);

    expect(await registration.update({ meta: { load: "2" }, tags: undefined })).toBe(true);
    await registration.update({ weights: { passing: 5, warning: 1 } });
    const changed = { meta: { load: "2" }, weights: { passing: 5, warning: 1 } };
    const anyRevision = {
      modRevision: expect.any(Number) as number,
      index: expect.any(Number) as number,
      revision: expect.any(Number) as number,
    };
    expect(await stored(synod)).toEqual({ ...before, ...changed, ...anyRevision });
    expect(before?.checks.map(({ status }) => status).toSorted()).toEqual(["critical", "critical", "passing"]);
  });

  /** A program, and an operator who patches its instance. */
  async function withOperator(fields: Partial<RegisterOptions>, network?: Network, options?: SynodOptions) {
    const client = deployment();
    const registration = await client(network, options).register("web", { ...place, ...fields });
    const patch = async (body: object): Promise<void> => {
      const init = { method: "PATCH", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
      expect((await client.send(new Request("http://127.0.0.1/services/web/web-1", init))).status).toBe(200);
    };
    return { registration, patch, read: async () => stored(client()), synod: client() };
  }

  it("undoes no change of an operator, and removes the names that the program has dropped", async () => {
    const { registration, patch, read } = await withOperator({ tags: ["a"], meta: { zone: "a", old: "1" } });
    await patch({ weights: { passing: 0 }, tags: ["canary"], meta: { note: "slow" }, port: 81, ttl: 600 });
    await registration.update({ meta: { zone: "a", load: "1" } });
    await patch({ meta: { old: "mine" } });
    await registration.update({ meta: { zone: "a", load: "2" } });
    await vi.advanceTimersByTimeAsync(120_000);
    expect(await read()).toMatchObject({ weights: { passing: 0 }, tags: ["canary"], port: 81, ttl: 30 });
    expect((await read())?.meta).toEqual({ zone: "a", load: "2", note: "slow", old: "mine" });
  });

  it("writes only the names of setMeta, and registers again with them", async () => {
    const { registration, patch, read, synod } = await withOperator({ meta: { scheme: "https", version: "2" } });
    await patch({ meta: { version: "held" } });
    await Promise.all([{ load: "1" }, { users: "7" }].map(async (setMeta) => registration.update({ setMeta })));
    expect((await read())?.meta).toEqual({ scheme: "https", version: "held", load: "1", users: "7" });

    await synod.service("web").deregister("web-1");
    await vi.advanceTimersByTimeAsync(11_000);
    expect((await read())?.meta).toEqual({ scheme: "https", version: "2", load: "1", users: "7" });
    const updates = [{ setMeta: { old: "1" } }, { meta: { scheme: "https" } }, { setMeta: { load: "2" } }];
    await Promise.all(updates.map(async (one) => registration.update(one)));
    expect((await read())?.meta).toEqual({ scheme: "https", load: "2" });
  });

  it("[S38] of the weight for passing makes a standby, which pick leaves out while its check warns", async () => {
    const { registration, synod } = await withOperator({ checks: [{ kind: "plain", id: "disk", status: "warning" }] });
    await synod.register("web", { ...place, instance: "web-2" });
    await registration.update({ weights: { passing: 0 } });
    const web = synod.service("web");
    for (let picks = 0; picks < 40; picks += 1) expect((await web.pick()).instance).toBe("web-2");
  });

  it("[S8] after an expiry has lost an operator's weight, but not the maintenance", async () => {
    let isFrozen = false;
    const network: Network = async (_, send) => (isFrozen ? Promise.reject(new TypeError("fetch failed")) : send());
    const { patch, read, synod } = await withOperator({ onState: () => undefined }, network);
    await patch({ weights: { passing: 0 } });
    await synod.service("web").maintenance("web-1", "a new disk");
    isFrozen = true;
    await vi.advanceTimersByTimeAsync(40_000);
    expect(await read()).toBeNull();
    isFrozen = false;
    await vi.advanceTimersByTimeAsync(30_000);
    expect(await read()).toMatchObject({ weights: { passing: 1 }, status: "critical" });
  });

  it.each([
    ["a clean restart", "passing"],
    ["a crash", "critical"],
  ])("[S8] after %s in maintenance is %s", async (end, status) => {
    const { registration, read, synod } = await withOperator({});
    await synod.service("web").maintenance("web-1", "a new disk");
    if (end === "a clean restart") await registration.release();
    await synod.register("web", place);
    expect(await read()).toMatchObject({ status });
  });

  it("writes one weight, and registers again with both", async () => {
    const { registration, patch, read, synod } = await withOperator({});
    await patch({ weights: { warning: 0 } });
    await registration.update({ weights: { passing: 5 } });
    expect((await read())?.weights).toEqual({ passing: 5, warning: 0 });
    await synod.service("web").deregister("web-1");
    await vi.advanceTimersByTimeAsync(11_000);
    expect((await read())?.weights).toEqual({ passing: 5, warning: 1 });
  });

  it.each([{ meta: { scheme: "http" } }, { meta: { scheme: "https" }, port: 443 }])(
    "removes the scheme of %j, which does not end TLS",
    async (fields) => {
      const { registration, read } = await withOperator(fields);
      await registration.update({ meta: { load: "1" } });
      expect((await read())?.meta).toEqual({ load: "1" });
    },
  );

  it("reports one return if a renewal finds the instance gone too", async () => {
    const onState = vi.fn<(state: string) => void>();
    const { registration, synod } = await withOperator({ onState }, delaying(2, "request"));
    await synod.service("web").deregister("web-1");
    await vi.advanceTimersByTimeAsync(9_500);
    await within(3_000, registration.update({ tags: ["a"] }));
    await vi.advanceTimersByTimeAsync(3_000);
    expect(onState.mock.calls).toEqual([["registered"]]);
  });

  it("leaves meta alone if it is not given", async () => {
    const { registration, patch, read } = await withOperator({ meta: { scheme: "https", zone: "a" } });
    await patch({ meta: { zone: "b" } });
    await registration.update({ tags: ["a"] });
    expect((await read())?.meta).toEqual({ scheme: "https", zone: "b" });
  });

  it("removes a name whose update was stored without a confirmation, unless it is scheme", async () => {
    let isLosing = true;
    const network: Network = async ({ method }, send) => {
      const response = await send();
      if (isLosing && method === "PATCH") throw new TypeError("fetch failed");
      return response;
    };
    const { registration, read } = await withOperator({}, network, { timeout: 1 });
    await within(1_100, registration.update({ meta: { lost: "1", scheme: "https" } }));
    isLosing = false;
    await registration.update({ tags: ["a"] });
    await expect(registration.update({ meta: {} })).rejects.toThrow("stop using TLS");
    await registration.update({ meta: { scheme: "https" } });
    expect((await read())?.meta).toEqual({ scheme: "https" });
  });

  it.each([
    [{ meta: { scheme: "https" } }, { meta: { load: "1" } }, false],
    [{ meta: { scheme: "https" } }, { meta: { load: "1" } }, true],
    [{ port: 443 }, { port: 8443 }, false],
    [{ port: 443 }, { port: 8443 }, true],
  ])("after %j, refuses %j, which would end TLS (the instance is gone: %s)", async (fields, changes, isGone) => {
    const { registration, read, synod } = await withOperator(fields);
    await registration.update({ tags: ["a"] });
    if (isGone) await synod.service("web").deregister("web-1");
    const refusal = { code: "invalid-argument", message: expect.stringContaining("TLS") as string };
    await expect(registration.update(changes)).rejects.toMatchObject(refusal);
    await registration.update({ ...changes, meta: { scheme: "http" } });
    expect((await read())?.meta).toEqual({ scheme: "http" });
  });

  it("does not let a merged update drop the scheme of an earlier one, or a refused one demand it", async () => {
    const { registration, read } = await withOperator({});
    await expect(registration.update({ meta: { scheme: "https" }, tags: ["a", "a"] })).rejects.toThrow("twice");
    await registration.update({ meta: { load: "0" } });
    const updates = [{ scheme: "https" }, { load: "1" }].map(async (meta) => registration.update({ meta }));
    expect(await Promise.allSettled(updates)).toMatchObject([{ value: true }, { status: "rejected" }]);
    expect((await read())?.meta).toEqual({ scheme: "https" });
  });

  it("merges the updates that wait, in their order, and keeps one loop of renewals", async () => {
    const { sent, network } = counting(delaying(2, "request"));
    const synod = deployment()(network);
    const registration = await register(synod, "0");
    const first = registration.update({ meta: { load: "1" }, ttl: 60 });
    await within(100, first);
    const later = Array.from({ length: 50 }, async (_, at) =>
      registration.update({ meta: { load: `${at + 2}` }, ttl: 15 }),
    );
    await within(1_000, Promise.all([first, ...later, registration.update({ tags: ["a"] })]));
    expect([await laterLoad(synod), (await stored(synod))?.tags, sent]).toEqual([
      "51",
      ["a"],
      { PUT: 1, PATCH: 2, POST: 12 },
    ]);
    expect([await registration.release(), vi.getTimerCount()]).toEqual([true, 0]);
  });

  it("forgets a refused update, and applies the others that waited with it", async () => {
    const client = deployment();
    const registration = await register(client(), "1");
    const updates = [{ meta: { load: "2" } }, { tags: ["a", "a"] }].map(async (one) => registration.update(one));
    expect(await Promise.allSettled(updates)).toMatchObject([
      { status: "fulfilled" },
      { reason: { code: "invalid-body" } },
    ]);
    await client().service("web").deregister("web-1");
    expect(await laterLoad(client())).toBe("2");
  });

  it("forgets a refused update whose list an earlier call has passed too", async () => {
    const [synod, tags] = [deployment()(), ["a"]];
    const registration = await synod.register("web", { ...place, tags });
    for (const confirmed of [["a"], ["a", "b"]]) {
      tags.push("a");
      await expect(registration.update({ tags })).rejects.toMatchObject({ code: "invalid-body" });
      await synod.service("web").deregister("web-1");
      await vi.advanceTimersByTimeAsync(11_000);
      expect((await stored(synod))?.tags).toEqual(confirmed);
      tags.splice(1, Infinity, "b");
      await registration.update({ tags });
    }
  });

  it.each([2, 3, 4])("is not undone by the registration after an expiry, if write %i is late", async (late) => {
    const client = deployment();
    const registration = await register(client(delaying(late, "request")), "1");
    await client().service("web").deregister("web-1");
    await vi.advanceTimersByTimeAsync(late === 2 ? 10_500 : 9_500);
    await within(2_000, registration.update({ meta: { load: "2" } }));
    await within(2_000, registration.update({ tags: ["a"] }));
    expect([await laterLoad(client()), await registration.release()]).toEqual(["2", true]);
  });

  it("restores an instance that is gone, and says so", async () => {
    const [synod, onState] = [deployment()(), vi.fn<(state: string) => void>()];
    const registration = await synod.register("web", { ...place, onState });
    await registration.update({ tags: ["a"] });
    await synod.service("web").deregister("web-1");
    await registration.update({ port: 81 });
    expect([await stored(synod), onState.mock.calls]).toMatchObject([{ tags: ["a"], port: 81 }, [["registered"]]]);
    expect(await registration.release()).toBe(true);
  });

  it("neither rejects nor brings the instance back after drain, even with a late request", async () => {
    const synod = deployment()(delaying(2, "request"));
    const registration = await register(synod, "1");
    const update = async (load: string) => registration.update({ meta: { load } }).catch((error: unknown) => error);
    const sent = update("2");
    await within(100, sent);
    const [waiting, drained, late] = [update("3"), registration.drain(), update("4")];
    expect(await within(5_000, drained)).toBe(true);
    expect(await Promise.all([sent, waiting, late])).toEqual([false, false, false]);
    expect(await laterLoad(synod)).toBeNull();
  });

  it("renews by a shorter ttl whose confirmation was lost", async () => {
    let isLosing = false;
    const { sent, network } = counting(async ({ method }, send) => {
      const response = await send();
      if (isLosing && method === "PATCH") throw new TypeError("fetch failed");
      return response;
    });
    const synod = deployment()(network, { timeout: 1 });
    const registration = await register(synod, "1");
    isLosing = true;
    expect(await within(1_100, registration.update({ meta: { load: "2" }, ttl: 3 }))).toMatchObject({
      outcome: "unknown",
    });
    const puts = sent.PUT;
    expect([await laterLoad(synod), sent.PUT, registration.state]).toEqual(["2", puts, "registered"]);
  });

  it.each(["before", "during"])(
    "does not take the instance back from a process that registers %s the call",
    async (when) => {
      const client = deployment();
      const old = await register(client(delaying(when === "during" ? 2 : 0, "request")), "1");
      const succeed = async () => client().register("web", { ...place, port: 81, meta: { load: "new" } });
      if (when === "before") await succeed();
      const update = old.update({ meta: { load: "2" } }).catch((error: unknown) => error);
      if (when === "during") await within(100, update).then(succeed);
      expect(await within(2_000, update)).toMatchObject({ code: "instance-elsewhere" });
      expect([await old.release(), await laterLoad(client())]).toEqual([true, "new"]);
    },
  );

  it("leaves the removal to the last of the processes that share a port", async () => {
    const client = deployment();
    const [first, last] = [await register(client(), "1"), await register(client(), "2")];
    await first.update({ meta: { load: "3" } });
    expect([await first.release(), await laterLoad(client()), await last.release()]).toEqual([true, "3", true]);
  });

  it("is refused once the client has registered the instance again, or with an aborted signal", async () => {
    const synod = deployment()();
    const [first, last] = [await register(synod, "1"), await register(synod, "2")];
    await expect(first.update({ meta: { load: "3" } })).rejects.toMatchObject({ code: "closed" });
    await expect(last.update({ meta: { load: "4" }, signal: AbortSignal.abort(new Error("stop")) })).rejects.toThrow(
      "stop",
    );
    expect(await laterLoad(synod)).toBe("2");
  });
});
