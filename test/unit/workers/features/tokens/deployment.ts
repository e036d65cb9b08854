/** The system namespace as one store on virtual time, with several gateways and a nearest replica that may be behind. */
import { expect } from "vitest";
import type { Rule } from "../../../../../src/tokens/rules.ts";
import type { TokenSettings } from "../../../../../src/tokens/token-record.ts";
import type { ClientRequest } from "../../../../../src/replica/messages.ts";
import { maxAgeOf } from "../../../../../src/replica/reads/max-age.ts";
import { answer } from "../../../../../src/replica/reads/query.ts";
import { instant, type ByteString } from "../../../../../src/support/brand.ts";
import { decodeClientRequest } from "../../../../../src/wire/client-codec.ts";
import { pause, type RequestContext } from "../../../../../workers/context.ts";
import { actingAs } from "../../../../../workers/http/permissions/permit.ts";
import { problemOf, type Problem } from "../../../../../workers/http/responses/problems.ts";
import { createToken } from "../../../../../workers/features/tokens/changes.ts";
import { findPrincipal } from "../../../../../workers/features/tokens/lookup.ts";
import { Memory } from "../../../../../workers/isolate/memory.ts";
import { OneStore } from "../../../../support/gateway/one-store.ts";

export const readsKeys: Rule = { ns: "shop", on: "keys", may: ["read"] };
export const always = { type: "always" } as const;
export const writesTokens: Rule = { ns: "shop", on: "tokens", may: ["write"] };

export const settingsWith = (given: Partial<TokenSettings>): TokenSettings => ({
  ...{ name: "app", rules: [readsKeys], expires: null, addresses: [], rate: null, maxBytes: null, trust: null },
  ...given,
});

const isLocal = (request: ClientRequest): boolean => request.type === "read" && request.consistency.type === "local";

export class Deployment {
  readonly store = new OneStore();
  /** What the other calls get: an answer, a failure at once, or no answer. */
  majority: "answers" | "fails" | "silent" = "answers";
  /** Answers local reads. Null: no replica answers. */
  nearest: OneStore | null = this.store;
  /** True if the nearest replica takes its state for young, and so answers a read with a `max-age` alone. */
  isNearestYoung = false;
  /** The time that an answer takes, in ms. */
  delayMs = 0;
  calls = 0;
  readonly root = this.gateway();
  #tokens = 0;

  /** A request of root to a new gateway isolate. */
  gateway(address: string | null = "192.0.2.1", isAudited = false): RequestContext {
    const { context } = this.store;
    const call: RequestContext["transport"]["call"] = async (port, to, message, timeoutMs) => {
      this.calls += 1;
      const decoded = decodeClientRequest(message);
      if (decoded.ok && isLocal(decoded.body) && (maxAgeOf(decoded.body) === null || this.isNearestYoung)) {
        return this.nearest?.context.transport.call(port, to, message, timeoutMs) ?? null;
      }
      const reply = this.majority === "answers" ? await context.transport.call(port, to, message, timeoutMs) : null;
      const waitMs = this.majority === "silent" ? timeoutMs : this.delayMs;
      if (waitMs > 0) await pause(context, waitMs);
      return reply;
    };
    const request = { method: "PUT", url: "http://synod.test/ns/n/kv/a?token=hidden" };
    const client = { request, isAudited, address: () => address };
    return { ...context, open: false, memory: new Memory(), transport: { call }, client };
  }

  /** From now on the nearest replica learns nothing. */
  cutOffNearest(): void {
    this.nearest = new OneStore();
    for (const request of this.store.asked) if (request.type === "write") this.nearest.deliver(request);
  }

  async create(given: Partial<TokenSettings> = {}, by: RequestContext = this.root) {
    this.#tokens += 1;
    const { token, secret, revision } = await createToken(
      by,
      settingsWith({ name: `t${this.#tokens}`, ...given }),
      "synod",
    );
    return { ...token, secret: secret ?? "", revision };
  }

  /** A request with this secret. */
  async as(secret: string, gateway: RequestContext = this.gateway()): Promise<RequestContext> {
    const context = actingAs(gateway, await findPrincipal(gateway, secret));
    await this.store.quiet();
    return context;
  }

  /** The keys of the store, without the first byte. */
  get keys(): readonly string[] {
    return this.entries.map(([key]) => key);
  }

  get entries(): readonly (readonly [key: string, value: string])[] {
    const query = { type: "list", prefix: "t" as ByteString, after: null, limit: 1000, revision: null } as const;
    const result = answer(this.store.driver.store, query, instant(this.store.now));
    const entries = result.type === "page" ? result.entries : [];
    return entries.map(({ key, value }) => [key.slice(1), new TextDecoder().decode(value)]);
  }
}

export async function problemFrom(work: () => unknown): Promise<Problem> {
  try {
    await work();
  } catch (error) {
    return problemOf(error);
  }
  return expect.fail("it was not refused");
}

export const codeFrom = async (work: () => unknown): Promise<string> => (await problemFrom(work)).code;

/** A deployment with one token, and a gateway that has just checked it. */
export async function withKnownToken(given = {}) {
  const synod = new Deployment();
  const token = await synod.create(given);
  const gateway = synod.gateway();
  await synod.as(token.secret, gateway);
  return { synod, token, gateway, use: () => findPrincipal(gateway, token.secret) };
}
