/**
 * Plays one gateway with its real token checks against a scripted system namespace, on virtual time. The script chooses
 * when the token changes, when it is used, and for each read which permitted state it shows, how late, and if at all.
 */
import { setImmediate } from "node:timers/promises";
import { maxAgeOf } from "../../../src/replica/reads/max-age.ts";
import { revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { onName } from "../../../src/tokens/needs.ts";
import { drawSecret } from "../../../src/tokens/secrets.ts";
import { pause, type Principal, type ReplicaReply, type RequestContext } from "../../../workers/context.ts";
import { digestOf } from "../../../workers/features/tokens/credentials.ts";
import { findPrincipal } from "../../../workers/features/tokens/lookup.ts";
import { actingAs } from "../../../workers/http/permissions/permit.ts";
import { whilePermitted } from "../../../workers/http/permissions/supervision.ts";
import { Problem } from "../../../workers/http/responses/problems.ts";
import { jsonBytes } from "../../../workers/replica-client/system.ts";
import { contextWith } from "../../support/gateway/context.ts";

/** `other` changes another token. `restore` gives new rules at a lower revision. */
export type Change = "rules" | "revoke" | "other" | "restore";
export type Use = "read" | "write" | "renewal" | "stream";

export interface Reply {
  readonly takesMs: number;
  /** Where the state lies in the time that the read's consistency permits: 0 is its start, and 1 its end. */
  readonly freshness: number;
  readonly fails: boolean;
}

export interface Script {
  readonly changes: readonly { readonly at: number; readonly change: Change }[];
  readonly uses: readonly { readonly at: number; readonly use: Use }[];
  /** The replies to reads that need a majority, and to those of the nearest replica. Each list repeats. */
  readonly majority: readonly Reply[];
  readonly nearest: readonly Reply[];
}

/** A state of the system namespace. `version` numbers the token's states: 0 before its creation, and then from 1. */
export interface State {
  readonly from: number;
  readonly revision: number;
  readonly version: number;
  /** The token's own revision. Null if it does not exist. */
  readonly changedIn: number | null;
}

export interface Played {
  readonly states: readonly State[];
  /** `shown` is null if the read has failed. */
  readonly reads: { needsMajority: boolean; sentAt: number; endedAt: number; shown: State | null }[];
  /** A request that was admitted, or an event that a stream has delivered. */
  readonly grants: { use: Use; askedAt: number; at: number; version: number; isConfirmed: boolean }[];
  /** A request that was refused, or a stream that has ended. */
  readonly refusals: { use: Use; askedAt: number; at: number; code: string }[];
}

export const endMs = 32_000;
const eventGapMs = 450;
const id = "7kf2m9qd4xw1";
const secret = drawSecret(seededRandom(1), id, "synod");

function statesOf({ changes }: Script): readonly State[] {
  let state: State = { from: 0, revision: 20, version: 1, changedIn: 20 };
  const states = [{ from: -Infinity, revision: 19, version: 0, changedIn: null }, state];
  for (const { at, change } of changes.toSorted((a, b) => a.at - b.at)) {
    const next = state.revision + (change === "restore" ? -3 : 1);
    // Only a restore brings a revoked token back.
    const stays = change === "other" || (state.changedIn === null && change !== "restore");
    const token = stays ? state : { version: state.version + 1, changedIn: change === "revoke" ? null : next };
    state = { ...token, from: at, revision: next };
    states.push(state);
  }
  return states;
}

/** The token's name shows its version. */
function replyWith({ revision: at, version, changedIn }: State, digest: string): ReplicaReply {
  const rules = [{ ns: "n", on: "keys", may: ["read", "write"] }];
  const secrets = [{ digest, ends: null }];
  const token = { id, name: `${version}`, number: 1, rules, addresses: [], secrets, trust: null };
  const responses = [{ id, lastUsed: Number.MAX_SAFE_INTEGER }, token].map((value) => ({
    type: "range",
    entries: changedIn === null ? [] : [{ key: "", value: jsonBytes(value), modRevision: changedIn }],
  }));
  const reply = { type: "result", result: { type: "transaction", responses }, revision: revision(at), ageMs: 0 };
  return { region: "enam", reply: reply as unknown as ReplicaReply["reply"], inDoubt: false };
}

export async function play(script: Script): Promise<Played> {
  const played: Played = { states: statesOf(script), reads: [], grants: [], refusals: [] };
  const digest = await digestOf(secret);
  const timers = new Set<{ readonly at: number; readonly ring: () => void }>();
  let now = 0;

  const ask: RequestContext["ask"] = async (_, request) => {
    const isLinearizable = request.type === "read" && request.consistency.type === "linearizable";
    const needsMajority = isLinearizable || maxAgeOf(request) !== null;
    const replies = needsMajority ? script.majority : script.nearest;
    const number = played.reads.filter((read) => read.needsMajority === needsMajority).length;
    const { takesMs, freshness, fails } = replies[number % replies.length] as Reply;

    // A replica cannot be older than its namespace, but the nearest one may lack the token.
    const oldest = needsMajority ? now - (maxAgeOf(request) ?? 0) : -1;
    const servedAt = oldest + freshness * (now + takesMs - oldest);
    const shown = fails ? null : (played.states.findLast(({ from }) => from <= servedAt) ?? null);
    played.reads.push({ needsMajority, sentAt: now, endedAt: now + takesMs, shown });
    await pause(context, takesMs);
    if (shown === null) throw new Problem("no-quorum", "no majority");
    return replyWith(shown, digest);
  };
  const context: RequestContext = {
    ...contextWith(async () => null),
    ask,
    now: () => now,
    clock: () => now,
    after(ms, ring) {
      const timer = { at: now + ms, ring };
      timers.add(timer);
      return () => void timers.delete(timer);
    },
  };

  async function run(use: Use): Promise<void> {
    const askedAt = now;
    const grant = ({ name, unconfirmed }: Principal): void =>
      void played.grants.push({ use, askedAt, at: now, version: Number(name), isConfirmed: unconfirmed !== true });
    try {
      const waitMs = use === "read" || use === "stream" ? limits.tokens.tokenWaitMs : limits.gateway.gatewayMs;
      const principal = await findPrincipal(context, secret, waitMs, use === "renewal" ? use : "request");
      grant(principal);
      const open = actingAs(context, principal, true);
      while (use === "stream" && open.access !== null) {
        await whilePermitted(open, [onName("keys:read", "k")], async () => pause(context, eventGapMs));
        grant(open.access.token.principal);
      }
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      played.refusals.push({ use, askedAt, at: now, code: error.code });
    }
  }

  const errors: unknown[] = [];
  for (const { at, use } of script.uses) context.after(at, () => void run(use).catch((error) => errors.push(error)));
  for (;;) {
    const next = [...timers].reduce((a, b) => (b.at < a.at ? b : a), { at: Infinity, ring: () => undefined });
    if (next.at > endMs) break;
    timers.delete(next);
    now = next.at;
    next.ring();
    await setImmediate();
  }
  if (errors.length > 0) throw errors[0];
  return played;
}
