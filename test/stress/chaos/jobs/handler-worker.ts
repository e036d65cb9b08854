/**
 * A worker process of `npm run chaos -- --mode jobs` whose handlers obey their signal. Prints when they run.
 *
 *   node test/stress/chaos/jobs/handler-worker.ts URL
 */
import { writeSync } from "node:fs";
import { untilDone } from "../../../support/handlers/actor.ts";
import { stepQueue } from "../../../support/handlers/setup.ts";
import { work } from "../../../support/handlers/worker.ts";
import { actorAt } from "./actor.ts";

// The standard input ends with the run, however that ends.
process.stdin.resume().once("end", () => process.exit(0));

const actor = actorAt(process.argv[2] ?? "", 0, (observation) => writeSync(1, `${JSON.stringify(observation)}\n`));
// The region may be down at the start, which the client takes for a wrong address.
await untilDone(actor, async () => actor.synod.queue(stepQueue).get());
await work(actor, true);
process.exit(0);
