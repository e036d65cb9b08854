/** The first copy of a write reaches Synod after a later write of the same client has returned. */
import { describe, expect, it } from "vitest";
import { op, type CallOptions, type Synod } from "../../../src/client/index.ts";
import { createFixture } from "./fixture.ts";

/** `abandon` gives up a write while its request is on its way, and returns a function that delivers the request. */
async function withDelay() {
  let holdBack: ((deliver: () => Promise<Response>) => void) | null = null;
  const fixture = await createFixture({
    fetch: async (url, init) => {
      if (holdBack === null) return fetch(url, init);
      holdBack(async () => fetch(url, { ...init, signal: null }));
      holdBack = null;
      return new Promise(() => undefined);
    },
  });
  const abandon = async (write: (options: CallOptions) => Promise<unknown>): Promise<() => Promise<Response>> => {
    const gone = new AbortController();
    const held = new Promise<() => Promise<Response>>((resolve) => (holdBack = resolve));
    const writing = write({ signal: gone.signal }).catch(() => undefined);
    const deliver = await held;
    gone.abort();
    await writing;
    return deliver;
  };
  return { ...fixture, abandon };
}

describe("a late copy", () => {
  it.each<[string, (client: Synod, options: CallOptions) => Promise<unknown>]>([
    ["put", async (client, options) => client.put("a", "old", options)],
    ["delete", async (client, options) => client.delete("a", options)],
    ["batch", async (client, options) => client.batch([op.put("b", "old"), op.put("a", "old")], options)],
    ["deletePrefix", async (client, options) => client.deletePrefix("a", options)],
    ["transact", async (client, options) => client.transact((changes) => changes.put("a", "old"), options)],
  ])("of %s changes nothing", async (_name, write) => {
    const { client, abandon } = await withDelay();
    const deliver = await abandon(async (options) => write(client, options));
    const { revision } = await client.put("a", "new");
    await deliver();
    expect(await client.list("")).toMatchObject({ revision, entries: [{ key: "a", revision }] });
  });

  it("of proclaim does not replace a later value", async () => {
    const { client, abandon } = await withDelay();
    const seat = await client.stand("primary", { value: "first", ttl: 600 });
    const deliver = await abandon(async (options) => seat.proclaim("old", options));
    await seat.proclaim("new");
    expect((await deliver()).status).toBe(422);
    expect((await client.electionInfo("primary")).leader?.text()).toBe("new");
  });

  it("of a registration does not undo a release", async () => {
    const { client, abandon } = await withDelay();
    const instance = { instance: "web-1", address: "10.0.0.1", port: 80, ttl: 600 };
    const deliver = await abandon(async (options) => client.register("web", { ...instance, ...options }));
    await (await client.register("web", instance)).release();
    await deliver();
    expect(await client.service("web").instance("web-1")).toBeNull();
  });

  it("[K4] of a campaign that was given up elects nobody", async () => {
    const { client, other, abandon } = await withDelay();
    const deliver = await abandon(async (options) => client.stand("primary", { value: "a", ttl: 600, ...options }));
    await client[Symbol.asyncDispose]();
    await deliver();
    expect((await other.electionInfo("primary")).leader).toBeNull();
  });
});
