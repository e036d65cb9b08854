/** Crowds of a Worker's visitors call `cached`, with several API tokens and namespaces, while Synod slows, hangs and revokes. */
import * as fc from "fast-check";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { withDeployment } from "../../../src/client/transport/binding.ts";
import { sized, withErrorInReport } from "../../support/properties.ts";

beforeEach(() => {
  vi.useFakeTimers();
  vi.stubGlobal("WebSocketPair", Object);
  vi.spyOn(console, "warn").mockReturnValue();
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

const quickMs = 100;
const timeout = 2.5;
const longerThanCallMs = 4_000;

// One client makes most calls, so that it meets several events in a row.
const token = fc.constantFrom("a", "a", "a", "b");
const event = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ type: fc.constant("crowd"), token, namespace: fc.constantFrom("x", "x", "x", "y") }),
  },
  fc.record({ type: fc.constant("revoke"), token }),
  {
    weight: 2,
    arbitrary: fc.record({ type: fc.constant("delay"), ms: fc.constantFrom(quickMs, 1_500, longerThanCallMs) }),
  },
);
const history = fc.array(fc.tuple(event, fc.constantFrom(200, 3_000, 31_000)), { minLength: 10, maxLength: 20 });

/** Synod, and what its visitors have seen. Each value names the API token and the namespace of its read. */
class World {
  readonly mistakes = new Set<string>();
  readonly revoked = new Set<string>();
  delayMs = quickMs;
  /** The clients that have got a refusal of a refresh. */
  readonly #refused = new Set<string>();
  #reads = 0;
  #hasHadTrouble = false;
  readonly #binding = withDeployment(this, {
    fetch: async (url: string, init: RequestInit) => this.#respond(new URL(url), init),
  });

  async crowd(token: string, namespace: string): Promise<void> {
    const readsBefore = this.#reads;
    for (let left = 3; left > 0; left -= 1) {
      void this.#visit(token, namespace);
      await vi.advanceTimersByTimeAsync(1);
    }
    await vi.advanceTimersByTimeAsync(2 * quickMs);
    if (!this.#hasHadTrouble && this.#reads > readsBefore + 1) this.mistakes.add("a crowd has caused several reads");
  }

  async #visit(token: string, namespace: string): Promise<void> {
    const client = `${token} ${namespace}`;
    const wasRefused = this.#refused.has(client);
    const synod = new Synod(this.#binding, { token, namespace, timeout, waitUntil: () => undefined });
    const entry = (await synod.cached("flags/").catch(() => null))?.get("flags/a");
    if (entry === undefined) return;

    if (entry.text() !== client) this.mistakes.add("a call has got the value of another caller");
    if (wasRefused) this.mistakes.add("a call has got keys after a refusal");
    entry.bytes.fill(0);
  }

  async #respond({ pathname, searchParams }: URL, { headers, signal }: RequestInit): Promise<Response> {
    const token = new Headers(headers).get("authorization")?.replace("Bearer ", "") ?? "";
    const client = `${token} ${pathname.split("/")[2]}`;
    this.#reads += 1;
    this.#hasHadTrouble ||= this.delayMs > quickMs || this.revoked.size > 0;
    await new Promise((resolve) => setTimeout(resolve, this.delayMs));
    signal?.throwIfAborted();

    if (!this.revoked.has(token)) {
      const keys = [{ key: "flags/a", value: client, modRevision: 5, version: 1 }];
      return Response.json({ keys, revision: 5, cursor: null });
    }
    // If a fallback fails, its refresh still waits for the linearizable read.
    const isFallback = searchParams.has("consistency") && !searchParams.has("max-age");
    if (!isFallback) setTimeout(() => this.#refused.add(client), 1);
    const problem = { code: "unauthorized", status: 401, detail: "revoked", retryable: false, outcome: "not-applied" };
    return Response.json(problem, { status: 401 });
  }
}

test("[G74] a call gets only its own keys, and none after a refusal, and a crowd causes one read", async () => {
  const property = fc.asyncProperty(history, async (events) => {
    const world = new World();
    for (const [happened, pauseMs] of events) {
      if (happened.type === "crowd") await world.crowd(happened.token, happened.namespace);
      if (happened.type === "revoke") world.revoked.add(happened.token);
      if (happened.type === "delay") world.delayMs = happened.ms;
      await vi.advanceTimersByTimeAsync(pauseMs);
    }
    await vi.advanceTimersByTimeAsync(longerThanCallMs);
    expect(world.mistakes.size, [...world.mistakes].join(", ")).toBe(0);
  });
  await fc.assert(property, { numRuns: sized(200), endOnFailure: true, ...withErrorInReport });
});
