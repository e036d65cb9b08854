/**
 * The acceptor objects of one namespace in any number of regions and sets: the production executor on SQLite, behind
 * the production codec. Calls are answered at once, and a test decides which of them are lost.
 */
import { slot } from "../../src/support/brand.ts";
import { randomIdentity, seededRandom } from "../../src/support/random.ts";
import { ballot, type Ballot } from "../../src/paxos/ballot.ts";
import { startChoice, startPlan, stepDriver } from "../../src/paxos/change/driver.ts";
import type { DriverCall, DriverResult, DriverStep, Place, Plan } from "../../src/paxos/change/driver.ts";
import { startInitialization, stepInitialization } from "../../src/paxos/initialization.ts";
import type { Initialization, InitializationResult } from "../../src/paxos/initialization.ts";
import { incarnationOf, setDigest, type AcceptorSet } from "../../src/paxos/membership.ts";
import type { AcceptorReply, AcceptorRequest, ProtocolRequest, Subject, Vote } from "../../src/paxos/messages.ts";
import {
  decodeAcceptorReply,
  decodeAcceptorRequest,
  encodeAcceptorReply,
  encodeAcceptorRequest,
} from "../../src/wire/acceptor-codec.ts";
import type { Decoded } from "../../src/wire/envelope.ts";
import type { Transport } from "../../workers/adapters/port.ts";
import { AcceptorExecutor } from "../../workers/objects/acceptor/acceptor-executor.ts";
import { NodeSql } from "./node-sql.ts";

export const firstRegions = ["enam", "weur", "wnam"] as const;

export interface Run {
  readonly result: DriverResult | null;
  readonly chosen: AcceptorSet | null;
  readonly opened: AcceptorSet | null;
  /** The calls of each round, and how many rounds had begun when the log opened. */
  readonly rounds: readonly (readonly DriverCall[])[];
  readonly openedAfter: number;
}

/** What becomes of a call. A `late` one is neither delivered nor reported as failed, as if the driver died first. */
export type Fate = (call: DriverCall) => "delivered" | "lost" | "late";

export const losing =
  (type: string, ...regions: readonly string[]): Fate =>
  ({ request, region }) =>
    request.body.type === type && (regions.length === 0 || regions.includes(region)) ? "lost" : "delivered";

export function bodyOf<Body>(decoded: Decoded<Body>): Body {
  if (!decoded.ok) throw new Error(JSON.stringify(decoded.why));
  return decoded.body;
}

export class AcceptorObjects {
  readonly place: Place = { cluster: "c", namespace: "n", regions: firstRegions };
  /** Regions that do not answer. */
  readonly down = new Set<string>();
  /** The size of each region's databases. */
  readonly usedBytes = new Map<string, number>();
  /** The clock of all objects. */
  now = 0;
  readonly #random = seededRandom(7);
  readonly #databases = new Map<string, NodeSql>();
  readonly first: AcceptorSet;

  constructor() {
    const result = this.search("initialize");
    if (result?.type !== "initialized") throw new Error("not initialized");
    this.first = result.set;
  }

  sql(region: string, plan: string | null): NodeSql {
    const name = `${region}/${plan ?? ""}`;
    const sql = this.#databases.get(name) ?? new NodeSql();
    this.#databases.set(name, sql);
    return sql;
  }

  /** These regions lose the storage of all their objects. */
  wipe(...regions: readonly string[]): void {
    for (const name of this.#databases.keys())
      if (regions.some((region) => name.startsWith(`${region}/`))) this.#databases.delete(name);
  }

  /** Each call starts the object anew, so only its rows count. */
  call(region: string, plan: string | null, sent: AcceptorRequest): AcceptorReply | null {
    if (this.down.has(region)) return null;
    const executor = new AcceptorExecutor({
      sql: this.sql(region, plan),
      random: this.#random,
      object: "object",
      now: () => this.now,
      usedBytes: () => this.usedBytes.get(region) ?? 0,
      transaction: (work) => work(),
      // The object ends with the call, and so do its timers.
      after: () => undefined,
    });
    const reply = executor.receive(bodyOf(decodeAcceptorRequest(encodeAcceptorRequest(sent))));
    return bodyOf(decodeAcceptorReply(encodeAcceptorReply(reply)));
  }

  readonly transport: Transport["call"] = async (port, { region, plan }, message) => {
    if (port !== "acceptor") return null;
    const reply = this.call(region, plan ?? null, bodyOf(decodeAcceptorRequest(message)));
    return Promise.resolve(reply === null ? null : encodeAcceptorReply(reply));
  };

  /** @param regions in the order of their answers. */
  search(
    mode: Initialization["mode"],
    regions: readonly string[] = firstRegions,
    thorough = false,
  ): InitializationResult | null {
    let step = startInitialization(mode, "c", regions, thorough);
    for (let { send } = step; send.length > 0; { send } = step) {
      const isOver = step.result !== null;
      for (const { to: region, body } of send) {
        const reply = this.call(region, null, { type: "founding", namespace: "n", region, body });
        if (step.result === null)
          step = stepInitialization(step.state, region, reply?.type === "identity" ? reply.identity : null);
      }
      if (isOver) break;
    }
    return step.result;
  }

  ask(set: AcceptorSet, region: string, body: ProtocolRequest): AcceptorReply | null {
    const incarnation = incarnationOf(set.members, region) ?? "none";
    const address = { namespace: "n", region, set: setDigest(set.members), incarnation, seen: 0 };
    return this.call(region, set.plan, { type: "protocol", address, body });
  }

  /** Has these acceptors accept a value. */
  vote(
    set: AcceptorSet,
    regions: readonly string[],
    subject: Subject,
    at: number,
    under: Ballot,
    value: string,
    floor = 0,
  ): void {
    for (const region of regions) {
      const body = {
        type: "accept",
        subject,
        ballot: under,
        slot: slot(at),
        value,
        stamp: 0,
        floor: slot(floor),
      } as const;
      const reply = this.ask(set, region, body);
      if (reply?.type !== "protocol" || reply.body.type !== "accepted") throw new Error(JSON.stringify(reply));
    }
  }

  /** All that an acceptor reports of a subject, or the type of its refusal. */
  state(set: AcceptorSet, region: string, subject: Subject) {
    const votes: Vote[] = [];
    for (let above = 0; ;) {
      const reply = this.ask(set, region, { type: "inquire", subject, above: slot(above) });
      if (reply?.type !== "protocol" || reply.body.type !== "standing") return reply?.type;
      const { promised, floor, highest, next } = reply.body;
      votes.push(...reply.body.votes);
      if (next === null) return { promised, floor, highest, votes };
      above = next - 1;
    }
  }

  run(first: DriverStep, fate: Fate = () => "delivered"): Run {
    const rounds = [first.send];
    const run = { result: first.result, chosen: first.chosen, opened: first.opened, rounds, openedAfter: 0 };
    let { state } = first;
    for (const calls of rounds) {
      for (const call of calls) {
        const end = fate(call);
        if (end === "late") continue;
        const step = stepDriver(state, call, end === "lost" ? null : this.call(call.region, call.plan, call.request));
        ({ state } = step);
        if (step.opened !== null) run.openedAfter = rounds.length;
        if (step.send.length > 0) rounds.push(step.send);
        if (rounds.length > 500) throw new Error("the driver does not end");
        run.result ??= step.result;
        run.chosen ??= step.chosen;
        run.opened ??= step.opened;
      }
    }
    return run;
  }

  plan(from: AcceptorSet, options: Partial<Plan> = {}, fate?: Fate): DriverResult | null {
    const plan = { from, regions: firstRegions, plan: randomIdentity(this.#random), floor: slot(0), restart: null };
    return this.run(startPlan(this.place, { ...plan, ...options }), fate).result;
  }

  prepare(from: AcceptorSet, options: Partial<Plan> = {}): AcceptorSet {
    const result = this.plan(from, options);
    if (result?.type !== "prepared") throw new Error(JSON.stringify(result));
    return result.set;
  }

  choose(prepared: AcceptorSet, fate?: Fate, round = 1, lost: AcceptorSet | null = null): Run {
    return this.run(startChoice(this.place, prepared, ballot(round, "0", randomIdentity(this.#random)), lost), fate);
  }

  /** A whole change. @returns the new set. */
  change(from: AcceptorSet, options: Partial<Plan> = {}, fate?: Fate): AcceptorSet {
    const { chosen, result } = this.choose(this.prepare(from, options), fate, 1, options.lost);
    if (chosen === null) throw new Error(JSON.stringify(result));
    return chosen;
  }

  /** The number of stored votes and decisions. */
  rows({ plan }: AcceptorSet, region: string): number {
    const sql = this.sql(region, plan);
    return sql.all("SELECT 1 FROM votes UNION ALL SELECT 1 FROM decisions WHERE id LIKE 'decision/%'").length;
  }
}
