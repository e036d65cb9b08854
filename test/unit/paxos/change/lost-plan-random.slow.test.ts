/**
 * Random runs of operators, completions and followers on real acceptors. Calls are lost, or arrive long after their
 * driver has ended. `SYNOD_MODEL=large` runs more seeds.
 */
import { expect, test } from "vitest";
import { ballot } from "../../../../src/paxos/ballot.ts";
import { abandonedPlan } from "../../../../src/paxos/change/acceptor.ts";
import { startChoice, startCompletion, startHandover } from "../../../../src/paxos/change/driver.ts";
import { startKeeping, stepDriver } from "../../../../src/paxos/change/driver.ts";
import type { DriverCall, DriverStep } from "../../../../src/paxos/change/driver.ts";
import { regionsOf } from "../../../../src/paxos/change/task.ts";
import { isMajority, latestOf, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import { LOG } from "../../../../src/paxos/messages.ts";
import { slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { AcceptorStorage } from "../../../../workers/objects/acceptor/storage/acceptor-storage.ts";
import { AcceptorObjects, firstRegions } from "../../../support/acceptor-objects.ts";

interface Process {
  step: DriverStep;
}

class Run {
  readonly objects = new AcceptorObjects();
  /** The sets that a caller may have heard of, and the chosen plans that an operator may replace. */
  readonly named = [this.objects.first];
  readonly lost: AcceptorSet[] = [];
  readonly acknowledged: string[] = [];
  readonly #random;
  readonly #flying: { readonly process: Process; readonly call: DriverCall }[] = [];
  readonly #delayed: DriverCall[] = [];
  /** Operators that have paused between their plan and its choice. */
  readonly #paused: DriverStep[] = [];
  readonly #delayedShare: number;
  #count = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#delayedShare = this.#random.next();
  }

  #chance = (share: number): boolean => this.#random.next() < share;
  #index = (list: readonly unknown[]): number => Math.floor(this.#random.next() * list.length);
  #pick = <Item>(list: readonly Item[]): Item | undefined => list[this.#index(list)];

  #take(process: Process, step: DriverStep): void {
    process.step = step;
    this.#flying.push(...step.send.map((call) => ({ process, call })));
    const { chosen, result } = step;
    if (chosen !== null) this.named.push(chosen);
    // Any chosen plan may look silent to an operator.
    if (chosen !== null && this.#chance(0.8)) this.#operate(chosen);
    if (result?.type === "superseded") this.named.push(result.set);
    if (result?.type === "lost") {
      this.lost.push(result.successor);
      this.#operate(result.successor);
    }
    if (result?.type === "stalled" && result.doubt !== undefined && this.#chance(0.5))
      this.#start(startKeeping(this.objects.place, result.doubt, `k${this.#count++}`));
  }

  #start(step: DriverStep): void {
    this.#take({ step }, step);
  }

  #operate(lost: AcceptorSet | null): void {
    const from = lost === null ? this.#pick(this.named) : this.named.find(({ plan }) => plan === lost.previous?.plan);
    if (from === undefined || this.#count > 30) return;
    const planned = this.objects.plan(from, lost === null ? {} : { lost });
    const under = ballot(1 + this.#index([1, 2, 3]) + this.#count, `o${this.#count++}`, "o");
    if (planned?.type === "prepared") this.#paused.push(startChoice(this.objects.place, planned.set, under, lost));
  }

  #complete(set: AcceptorSet, region: string): void {
    const storage = new AcceptorStorage(this.objects.sql(region, set.plan));
    const plan = abandonedPlan(storage, storage.storedIdentity, limits.regions.abandonedPlanMs);
    if (plan !== null) this.#start(startCompletion(this.objects.place, plan, `c${this.#count++}`));
  }

  #write(set: AcceptorSet, at: number): void {
    const vote = { ballot: ballot(1, "w", "w"), slot: slot(at), value: `v${at}` };
    const accepting = regionsOf(set).filter((region) => {
      const body = { type: "accept", subject: LOG, ...vote, stamp: 0, floor: slot(0) } as const;
      return this.#chance(0.8) && this.objects.ask(set, region, body)?.type === "protocol";
    });
    if (isMajority(set.members, accepting)) this.acknowledged.push(vote.value);
  }

  #deliver(): void {
    const [next] = this.#flying.splice(this.#index(this.#flying), 1);
    if (next === undefined) return;
    const { process, call } = next;
    const isDelayed = this.#chance(call.request.body.type === "choose" ? 0.15 : this.#delayedShare);
    if (isDelayed) this.#delayed.push(call);
    const reply = isDelayed ? null : this.objects.call(call.region, call.plan, call.request);
    this.#take(process, stepDriver(process.step.state, call, this.#chance(0.05) ? null : reply));
  }

  step(at: number): void {
    const set = this.#pick(this.named) ?? this.objects.first;
    if (this.#flying.length + this.#paused.length === 0) this.#operate(null);
    const resumed = this.#flying.length === 0 || this.#chance(0.15) ? this.#paused.shift() : undefined;
    if (resumed !== undefined) this.#start(resumed);
    if (this.#chance(0.02)) this.#complete(set, this.#pick(firstRegions) ?? "");
    if (this.#chance(0.01) && set.epoch > 0) this.#start(startHandover(this.objects.place, set));
    if (this.#chance(0.05)) this.#write(set, at);
    const late = this.#chance(0.03) ? this.#pick(this.#delayed) : undefined;
    if (late !== undefined) this.objects.call(late.region, late.plan, late.request);
    this.#deliver();
  }

  /** What replicas do once all calls arrive. @returns the set at which they stay. */
  settle(): AcceptorSet {
    const { objects } = this;
    let set = latestOf(objects.first, this.named);
    for (let round = 100; round < 110 && set.epoch > 0; round++) {
      const { result } = objects.run(startHandover(objects.place, set));
      if (result?.type === "done") break;
      if (result?.type === "superseded") ({ set } = result);
      if (result?.type === "stalled" && result.doubt !== undefined)
        set = objects.run(startKeeping(objects.place, { ...result.doubt, round }, "k")).chosen ?? set;
    }
    return set;
  }

  votesIn(set: AcceptorSet): readonly (readonly string[])[] {
    const states = regionsOf(set).map((region) => this.objects.state(set, region, LOG));
    return states.flatMap((state) => (typeof state === "object" ? [state.votes.map(({ value }) => value)] : []));
  }

  hasInherited({ plan }: AcceptorSet): boolean {
    return firstRegions.some(
      (region) => new AcceptorStorage(this.objects.sql(region, plan)).storedIdentity?.missing?.log === null,
    );
  }
}

const seeds = process.env["SYNOD_MODEL"] === "large" ? 1000 : 30;

test("[M27, M28] one successor of each set inherits, no write is lost, and any majority goes on", () => {
  let replaced = 0;
  for (let seed = 1; seed <= seeds; seed++) {
    const run = new Run(seed);
    for (let at = 1; at <= 20 + (seed % 10) * 8; at++) run.step(at);
    run.objects.down.add(firstRegions[seed % 3] ?? "");
    const last = run.settle();
    const votes = run.votesIn(last);
    expect(votes, `seed ${seed}`).toHaveLength(2);
    expect(votes.flat(), `seed ${seed}`).toEqual(expect.arrayContaining(run.acknowledged));

    // The drivers of all other plans wake up.
    run.objects.down.clear();
    const sets = [...new Map([...run.named, ...run.lost].map((set) => [set.plan, set])).values()].slice(1);
    for (const set of sets.toSorted((a, b) => a.epoch - b.epoch))
      run.objects.run(startHandover(run.objects.place, set));
    const heirs = sets.filter((set) => run.hasInherited(set));
    expect(new Set(heirs.map(({ previous }) => previous?.plan)).size, `seed ${seed}`).toBe(heirs.length);
    replaced += sets.length - heirs.length;
  }
  expect(replaced).toBeGreaterThan(seeds / 10);
}, 300_000);
