/** A client that registers the same instance again, as it does to publish a new load. */
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import type { Registration, Synod } from "../../../src/client/index.ts";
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

/** Delays the registration with this number, counted from 1, by a second. */
function delaying(number: number, what: "request" | "response"): Network {
  let puts = 0;
  return async ({ method }, send) => {
    if (method !== "PUT" || (puts += 1) !== number) return send();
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
