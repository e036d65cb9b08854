// leader.mjs: one copy works.
import { setTimeout as sleep } from "node:timers/promises";
import { synod } from "./connect.mjs";

const me = process.argv[2];
for (;;) {
  const seat = await synod.stand("reports", { value: me, ttl: 5 }); // waits until this copy is elected
  while (!seat.signal.aborted) {
    console.log(`${me} leads`);
    await sleep(1000); // your work
  }
}
