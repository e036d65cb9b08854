/** The log of calls that the platform fails. */
import { env } from "cloudflare:workers";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { limits } from "../../src/support/limits.ts";
import { requestTimer } from "../../workers/adapters/timers.ts";
import { transportOf } from "../../workers/adapters/transport.ts";
import { upgradeHere } from "../../workers/adapters/upgrade.ts";
import type { Bindings } from "../../workers/bindings.ts";

const real = env as unknown as Bindings;
const address = { namespace: "failing", region: "enam" };
const internal = "internal error; reference = abc123";
let now = 0;
let lines: unknown[] = [];

beforeEach(() => {
  now += 10 * limits.gateway.refusalLogMs;
  lines = [];
  vi.spyOn(Date, "now").mockImplementation(() => now);
  vi.spyOn(console, "error").mockImplementation((line: string) => void lines.push(JSON.parse(line)));
});
afterEach(() => void vi.restoreAllMocks());

/** Bindings whose replicas, and whose process of `weur`, fail each call. */
function failingWith(text: string): Bindings {
  const fail = async (): Promise<never> => {
    await Promise.resolve();
    throw new Error(text);
  };
  const replicas = {
    idFromName: (name: string) => real.REPLICA.idFromName(name),
    get: () => ({ fromClient: fail, fetch: fail }),
  };
  return { REPLICA: replicas, PEER_weur: { call: fail } } as unknown as Bindings;
}

const call = async (bindings: Bindings, region = "enam"): Promise<string | null> =>
  transportOf(bindings, requestTimer).call("client", { ...address, region }, "", 60_000);

it.each(["enam", "weur"])("[G42] a failed call to %s is logged with the platform's error", async (region) => {
  expect(await call(failingWith(internal), region)).toBeNull();
  expect(lines).toEqual([
    { message: "a call has failed", port: "client", to: `failing/${region}`, error: `Error: ${internal}` },
  ]);
});

it("[G42] a WebSocket that does not reach its replica is logged", async () => {
  await expect(upgradeHere(failingWith(internal), address, "")).rejects.toThrow(internal);
  expect(lines).toMatchObject([{ to: "failing/enam", error: `Error: ${internal}` }]);
});

it("[G42] each kind of error is logged once in 10 s, and hides no other kind", async () => {
  const kinds = ["Network connection lost.", internal, "Durable Object is overloaded."];
  for (const text of [...kinds, ...kinds, `${internal}4`]) await call(failingWith(text));
  expect(lines).toMatchObject(kinds.map((text) => ({ error: `Error: ${text}` })));
  now += limits.gateway.refusalLogMs;
  await call(failingWith(internal));
  expect(lines).toHaveLength(kinds.length + 1);
});

it("the log names a binding that the Worker lacks", async () => {
  await call({} as Bindings);
  expect(lines).toMatchObject([{ error: "Error: the Worker lacks the Durable Object binding REPLICA" }]);
});
