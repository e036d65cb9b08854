// nightly.mjs: makes the reports of one day, except those that an interrupted run has stored.
import { SynodError } from "synod";
import { synod } from "./connect.mjs";

const day = process.argv[2];
let lock;
try {
  lock = await synod.lock("nightly", { ttl: 30 });
  for (const part of ["orders", "refunds"]) {
    lock.signal.throwIfAborted(); // stops once the lock is lost
    const key = `reports/${day}/${part}`;
    if ((await lock.get(key)) !== null) continue;
    await lock.put(key, `${part} of ${day}`); // your work
    console.log(`stored ${part}`);
  }
} catch (error) {
  if (!SynodError.is(error, "lock-held") && !SynodError.is(error, "lock-lost")) throw error;
  console.log(`another machine works: ${error.code}`);
} finally {
  await lock?.release();
}
