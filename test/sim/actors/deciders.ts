/**
 * Clients that propose, read, await and list decisions through gateways. Several compete for each decision, alone or in
 * overlapping groups, and some arrive late.
 */
import { utf8 } from "../../../src/support/bytes.ts";
import type { Decided } from "../../../src/wire/decision-value.ts";
import { decideAll, lookUp } from "../../../workers/features/decisions/decisions.ts";
import { listDecisions } from "../../../workers/features/decisions/reading/listing.ts";
import type { Cluster } from "../cluster.ts";
import type { DecisionAsked, DecisionsListed } from "../history.ts";
import { problemOf, type ClientResult, type GatewayNode } from "../nodes/gateway-node.ts";

function resultOf(result: Decided | Error | undefined): ClientResult<Decided> {
  if (result === undefined) throw new Error("[P6] a proposal has no result");
  return result instanceof Error ? problemOf(result) : { type: "answer", answer: result };
}

export class Deciders {
  readonly history: DecisionAsked[] = [];
  readonly lists: DecisionsListed[] = [];
  readonly #cluster: Cluster;
  #running = true;
  #decisions = 0;
  #proposals = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    cluster.world.after(800, () => this.#next());
  }

  stop(): void {
    this.#running = false;
  }

  #next(): void {
    if (!this.#running) return;
    const { world } = this.#cluster;
    this.#decisions += 1;
    const id = `d${this.#decisions}`;
    const duel = world.pick([1, 2, 4]);
    const others = world.chance(0.5) ? [] : [`${id}/a`, `${id}/b`, `${id}/c`];
    for (let i = 0; i < duel; i += 1) {
      const ids = [...others.map(() => world.pick(others)), id];
      world.after(world.between(0, 300), () => this.propose(ids));
    }
    // The next decision is proposed before, during or after these waits.
    const awaited = `d${this.#decisions + 1}`;
    for (let waits = world.pick([0, 1, 2]); waits > 0; waits -= 1)
      world.after(world.between(0, 500), () => this.#wait(awaited, world.pick([500, 1_500, 6_000])));
    if (world.chance(0.4))
      world.after(world.between(0, 1_500), () =>
        this.list(world.pick([id, id, `${id}/`, id.slice(0, 2)]), world.pick([2, 100])),
      );
    for (const laterMs of [world.between(0, 500), world.between(1_000, 8_000)]) {
      world.after(laterMs, () => this.#inquire(id));
      world.after(laterMs, () => {
        if (world.chance(0.3)) this.propose([id, ...others]);
      });
    }
    world.after(world.between(200, 2_500), () => this.#next());
  }

  #begin(id: string, proposal: string | null, waitMs: number | null = null): DecisionAsked {
    const asked = {
      id,
      proposal,
      waitMs,
      calledAt: this.#cluster.world.now,
      returnedAt: null,
      told: null,
      notApplied: false,
    };
    this.history.push(asked);
    return asked;
  }

  /** Sends one request. An id may occur twice. */
  propose(ids: readonly string[]): void {
    const all = ids.map((id) => {
      this.#proposals += 1;
      const name = `p${this.#proposals}`;
      return { id, proposal: { id: name, value: utf8(name) }, asked: this.#begin(id, name) };
    });
    if (new Set(ids).size < ids.length) this.#cluster.world.count("decision-twice-in-request");
    this.#anyGateway().serve(
      async (context) => decideAll(context, all),
      (received) => {
        for (const one of all)
          this.#end(one.asked, received?.type === "answer" ? resultOf(received.answer.get(one)) : received);
      },
    );
  }

  /** Reads each page at another gateway, and gives up at the first failure. */
  list(prefix: string, rows: number): void {
    const { world } = this.#cluster;
    const list: DecisionsListed = { prefix, calledAt: world.now, found: [], pages: 0, isComplete: false };
    this.lists.push(list);
    const read = (after: string | null): void =>
      this.#anyGateway().serve(
        async (context) => listDecisions(context, prefix, after, rows),
        (received) => {
          if (received?.type !== "answer") return;
          const { found, next } = received.answer;
          list.pages += 1;
          list.found.push(...found.map(({ id, decided }) => ({ id, proposal: decided.proposal.id, at: world.now })));
          if (next === null) list.isComplete = true;
          else world.after(0, () => read(next));
        },
      );
    read(null);
  }

  #inquire(id: string): void {
    const asked = this.#begin(id, null);
    this.#anyGateway().inquire(id, (received) => this.#end(asked, received));
  }

  #wait(id: string, waitMs: number): void {
    const asked = this.#begin(id, null, waitMs);
    this.#anyGateway().serve(
      async (context) => (await lookUp(context, id, { until: context.now() + waitMs }))?.decided ?? null,
      (received) => this.#end(asked, received),
    );
  }

  #anyGateway(): GatewayNode {
    return this.#cluster.gateway(this.#cluster.world.pick(this.#cluster.regions));
  }

  #end(asked: DecisionAsked, received: ClientResult<Decided | null>): void {
    const { world } = this.#cluster;
    asked.returnedAt = world.now;
    if (received?.type === "answer") asked.told = received.answer ?? "nothing";
    if (received?.type === "problem") asked.notApplied = received.outcome === "not-applied";
    world.count(
      received === null ? "decision-lost" : received.type === "problem" ? `decision-${received.code}` : "decision",
    );
  }
}
