/** A program of `test/support/handlers` in a real process. */
import { Synod } from "../../../../src/client/index.ts";
import type { Actor } from "../../../support/handlers/actor.ts";
import { RandomStream } from "../../../support/random-stream.ts";
import { pause } from "../clients/pause.ts";

export const actorAt = (url: string, seed: number, record: Actor["record"]): Actor => ({
  synod: new Synod(url),
  rng: new RandomStream(seed),
  // Unlike `performance.now()`, this clock has the same origin in all processes of a machine.
  now: () => Number(process.hrtime.bigint() / 1_000n) / 1_000,
  sleep: pause,
  record,
});
