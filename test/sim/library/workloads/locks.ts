/**
 * Programs that compete for one lock or one election, write under it, and sometimes give up waiting. Another program
 * breaks it now and then. They check G1 to G4, G6 and G7.
 */
import { SynodError, type Lock, type LockOptions, type Outcome, type Seat } from "../../../../src/client/index.ts";
import { violated } from "../../violated.ts";
import type { Program, Stage, Workload } from "../stage.ts";
import type { TrueChange } from "../truth.ts";
import { recordJobEffects } from "./jobs.ts";
import { keyPrefix, recordKeyEffects } from "./keys.ts";

export const locks = (stage: Stage): Workload => new Contest(stage, "lock");
export const elections = (stage: Stage): Workload => new Contest(stage, "election");

const name = "primary";
/** The time for a candidate to leave the wait list if no request fails, in ms. */
const leavingMs = 4_000;

const tokenOf = ({ key }: TrueChange): number => Number.parseInt(key.slice(key.indexOf("\0") + 1), 16);

class Contest implements Workload {
  readonly #stage: Stage;
  readonly #kind: "lock" | "election";
  /** The prefix of the keys of the wait list. */
  readonly #prefix: string;
  readonly #broken = new Set<number>();
  /** The outcomes of the calls that have ended, by the mark of their entries. */
  readonly #ended = new Map<string, Outcome>();
  /** The tokens of the writes under a fence, by their marks. */
  readonly #fenced = new Map<string, number>();
  #lastHeldAt = -Infinity;

  constructor(stage: Stage, kind: "lock" | "election") {
    this.#stage = stage;
    this.#kind = kind;
    this.#prefix = `${kind.charAt(0)}${name}\0`;
    recordKeyEffects(stage);
    stage.truth.listeners.push((change) => this.#onChange(change));
    for (const patient of ["patient0", "patient1"]) stage.start(patient, async (program) => this.#persist(program));
    if (stage.rng.chance(0.7)) stage.start("impatient", async (program) => this.#tryBriefly(program));
    if (stage.rng.chance(0.4)) stage.start("breaker", async (program) => this.#break(program));
    if (kind === "election" && stage.rng.chance(0.5))
      stage.start("observer", async (program) => this.#observe(program));
  }

  awaited(): readonly [string, string] | null {
    return this.#lastHeldAt > this.#stage.healedAt ? null : ["G4", `nobody has the ${this.#kind}`];
  }

  end(): void {
    const { truth, writes, world } = this.#stage;
    if (recordJobEffects(this.#stage).size > 0) world.count("fenced-job-checked");
    for (const [mark, token] of this.#fenced) {
      for (const revision of writes.effectsOf(mark)) {
        const [first] = truth.keys(this.#prefix, revision);
        if (first === undefined || tokenOf(first) !== token)
          violated("K1", `${mark} took effect at revision ${revision}, when its token ${token} was no longer valid`);
      }
    }
  }

  get #entries(): readonly TrueChange[] {
    return this.#stage.truth.keys(this.#prefix);
  }

  #onChange({ key, mark, before, revision }: TrueChange): void {
    if (!key.startsWith(this.#prefix) || mark === null || mark === before) return;
    if (before !== null) return this.#stage.writes.addEffect(mark, revision);
    const outcome = this.#ended.get(mark) ?? "unknown";
    if (outcome === "unknown") return;
    const text = `${mark} entered the wait list at revision ${revision}, after its call had ended as ${outcome}`;
    violated(outcome === "applied" ? "G6" : "G7", text);
  }

  async #acquire(program: Program, mark: string, options: LockOptions): Promise<Lock | Seat | Error> {
    const { synod } = program;
    const result = await program.attempt(`request for the ${this.#kind}`, async () =>
      this.#kind === "lock"
        ? synod.lock(name, { ...options, owner: mark })
        : synod.stand(name, { ...options, value: mark }),
    );
    const outcome = this.#stage.writes.outcomeOf(result, mark);
    this.#ended.set(mark, outcome);
    if (outcome === "not-applied" && this.#entries.some((entry) => entry.mark === mark))
      violated("G7", `${mark} was reported as not-applied, and is in the wait list`);
    if (result instanceof Error) return result;
    if (!this.#stage.truth.changes.some((one) => one.mark === mark && tokenOf(one) === result.token))
      violated("G7", `${mark} got the token ${result.token}, which is not that of its entry`);
    return result;
  }

  /** Waits without a limit, holds for a while, and begins again. */
  async #persist(program: Program): Promise<void> {
    for (; ; await program.sleep(0, 1_000)) {
      const ttl = program.rng.pick([5, 10]);
      const mark = program.mark();
      const held = await this.#acquire(program, mark, { ttl, wait: Infinity });
      // The breaker can remove the first entry before its client has learnt that it is the first.
      const isRemoved =
        SynodError.is(held, "lock-lost") &&
        this.#stage.truth.changes.some((one) => one.mark === mark && this.#broken.has(tokenOf(one)));
      // The fault `full-store` makes Synod refuse new entries, and the library must report that (O3).
      const wasFull = this.#stage.cluster.firstFullAt.exceeded <= this.#stage.world.now;
      if (isRemoved || (wasFull && SynodError.is(held, "quota-exceeded"))) continue;
      if (held instanceof Error) violated("G4", `${program.process.name} gave up waiting: ${held.message}`);
      await this.#hold(program, held, ttl, program.rng.pick([2_000, 8_000, 20_000]));
    }
  }

  async #tryBriefly(program: Program): Promise<void> {
    const { world } = this.#stage;
    const { rng, process } = program;
    for (; this.#stage.hasFaults; await program.sleep(1_000, 8_000)) {
      const [mark, began, ttl] = [program.mark(), world.now, 20];
      const limit = rng.chance(0.5)
        ? { wait: rng.whole(0, 3) }
        : { wait: Infinity, signal: process.abortAfter(rng.between(0, rng.pick([150, 3_000]))) };
      const held = await this.#acquire(program, mark, { ttl, ...limit });
      if (!(held instanceof Error)) {
        await this.#hold(program, held, ttl, 1_000);
        continue;
      }
      world.after(leavingMs, () => {
        if (!process.isAlive || process.troubles.since(began) > 0) return;
        if (this.#entries.some((entry) => entry.mark === mark))
          violated("G4", `${mark} is in the wait list ${leavingMs} ms after its call has given up`);
        world.count("candidate-left");
      });
    }
  }

  async #hold(program: Program, held: Lock | Seat, ttl: number, ms: number): Promise<void> {
    const stage = this.#stage;
    const { world, signals } = stage;
    const { process, rng } = program;
    const { signal, token } = held;
    const what = `the ${this.#kind} with token ${token}`;
    const isFirst = (): boolean => this.#entries.slice(0, 1).some((entry) => tokenOf(entry) === token);
    const isBroken = (): boolean => this.#broken.has(token);
    const letGo = signals.follow({
      process,
      name: what,
      signal,
      ttlMs: ttl * 1000,
      hasEnded: () => !isFirst(),
      isBroken,
    });
    if (!signal.aborted) this.#lastHeldAt = world.now;
    let wasRefused = false;
    for (const end = world.now + ms; world.now < end && !wasRefused;) {
      await program.sleep(100, 5_000, signal);
      // A careless program writes without a look at the signal.
      if (rng.chance(0.5) && signal.aborted) break;
      const result = await this.#write(program, held);
      wasRefused = SynodError.is(result, "lock-lost") || SynodError.is(result, "lock-not-found");
    }
    if (wasRefused) world.count(isBroken() ? "write-refused-after-break" : "write-refused-after-loss");
    if (wasRefused && !signal.aborted)
      violated("G2", `${process.name} has a live signal after a write was refused under ${what}`);
    letGo();
    const wasHeld = await held.release();
    if (wasHeld && wasRefused) violated("G2", `${process.name} was told that it still held ${what} at its release`);
    if (wasHeld && isFirst()) violated("G7", `${process.name} was told that it has released ${what}`);
  }

  /** @returns the result or the error of one write under the fence. */
  async #write(program: Program, held: Lock | Seat): Promise<unknown> {
    const mark = program.mark();
    const { rng } = program;
    let result: unknown;
    if ("proclaim" in held && rng.chance(0.5))
      result = await program.attempt("proclamation", async () => held.proclaim(mark));
    else if (rng.chance(0.3))
      result = await program.call("enqueue", async () => held.enqueue("mail", null, { group: mark }));
    else result = await program.call("put", async () => held.put(`${keyPrefix}fenced`, mark));
    this.#stage.writes.report(mark, result);
    this.#fenced.set(mark, held.token);
    return result;
  }

  async #break(program: Program): Promise<void> {
    for (await program.sleep(0, 15_000); this.#stage.hasFaults; await program.sleep(5_000, 20_000)) {
      const [first] = this.#entries;
      if (first === undefined) continue;
      this.#broken.add(tokenOf(first));
      const { synod } = program;
      const options = { token: tokenOf(first) };
      await program.call("break", async () =>
        this.#kind === "lock" ? synod.breakLock(name, options) : synod.breakElection(name, options),
      );
    }
  }

  /** Leaders are true, and come in the order of the log. */
  async #observe(program: Program): Promise<void> {
    const { truth, world } = this.#stage;
    let last = 0;
    const ended = await program.attempt("observation", async () => {
      for await (const leader of program.synod.leader(name)) {
        if (leader === null) continue;
        const isIt = (one: TrueChange): boolean => one.mark === leader.text() && tokenOf(one) === leader.token;
        if (!truth.changes.some(isIt) || leader.token < last)
          violated(
            "G5",
            `${program.process.name} saw the leader ${leader.text()} with token ${leader.token} after ${last}`,
          );
        last = leader.token;
        world.count("leader-observed");
      }
    });
    violated("G5", `the stream of leaders ended: ${ended?.message ?? "without an error"}`);
  }
}
