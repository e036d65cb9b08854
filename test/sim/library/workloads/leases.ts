/** Programs with leases that renew themselves, leases under a fixed id, and keys that expire. They check G1 to G3, G6 and G7. */
import { violated } from "../../violated.ts";
import type { Program, Stage, Workload } from "../stage.ts";
import { keyPrefix, recordKeyEffects, startWriters } from "./keys.ts";

export function leases(stage: Stage): Workload {
  const { truth, world } = stage;
  recordKeyEffects(stage);
  /** The earliest time at which each mark may expire. */
  const keptUntil = new Map<string, number>();
  truth.listeners.push(({ mark, before }) => {
    if (mark === null && world.now < (keptUntil.get(before ?? "") ?? 0))
      violated("G6", `${before} was deleted before its time`);
  });
  const expiring = async (_: Stage, program: Program): Promise<void> => putExpiring(stage, program, keptUntil);
  const writing = startWriters(stage, [holdLease, holdLease, grantAgain, expiring]);
  return {
    awaited: () => {
      if (writing()) return ["liveness", "a call has not ended"];
      const left = truth.keys(`k${keyPrefix}`).find(({ mark }) => keptUntil.get(mark ?? "") !== Infinity);
      return left === undefined ? null : ["liveness", `${left.mark} has not expired`];
    },
  };
}

/** Each process has one key. A write without a ttl follows some writes with one, and must stay. */
async function putExpiring({ world, writes }: Stage, program: Program, keptUntil: Map<string, number>): Promise<void> {
  for (const ttl of [program.rng.whole(1, 5), undefined].slice(0, program.rng.whole(1, 2))) {
    const [key, mark] = [`${keyPrefix}${program.process.name}`, program.mark()];
    keptUntil.set(mark, world.now + (ttl ?? Infinity) * 1000 - 500);
    writes.report(mark, await program.call("put", async () => program.synod.put(key, mark, { ttl })));
  }
}

async function holdLease({ truth, signals, writes }: Stage, program: Program): Promise<void> {
  const { rng, synod, process } = program;
  const ttl = rng.pick([5, 10]);
  const lease = await program.call("lease", async () => synod.lease({ ttl }));
  if (lease instanceof Error) return;
  const { id, signal } = lease;
  const hasEnded = (): boolean => !truth.hasLease(id);
  const letGo = signals.follow({ process, name: `the lease ${id}`, signal, ttlMs: ttl * 1000, hasEnded });
  const mark = program.mark();
  writes.report(mark, await program.call("put", async () => synod.put(`${keyPrefix}${id}`, mark, { lease: id })));
  await program.sleep(0, 15_000, signal);
  letGo();
  if ((await lease.release()) && !hasEnded()) violated("G7", `${process.name} was told that it has released ${id}`);
}

/** Grants, revokes and grants one id. A late copy of each call would undo the next. */
async function grantAgain({ truth, world }: Stage, program: Program): Promise<void> {
  const { rng, synod } = program;
  const id = String(rng.whole(1, 2 ** 31));
  /** The state that the last call has confirmed, unless another call has begun. */
  let confirmed: boolean | null = null;
  const check = (): void => {
    if (confirmed !== null && truth.hasLease(id) !== confirmed)
      violated("G6", `the lease ${id} ${confirmed ? "has ended after its grant" : "exists after its revocation"}`);
  };
  truth.invariants.push(check);
  for (const exists of [true, false, true].slice(0, rng.whole(2, 3))) {
    confirmed = null;
    const result = await program.call(exists ? "grant" : "revocation", async () =>
      exists ? synod.grantLease({ id, ttl: 3_600 }) : synod.revokeLease(id),
    );
    if (result instanceof Error) continue;
    confirmed = exists;
    check();
    world.count("lease-state-confirmed");
  }
}
