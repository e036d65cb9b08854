/** Fits the hangs of `workers/local` to the test's clock. */
import { isObjectHung } from "../local/hangs.ts";
import { change, regionsIn, type Action, type Send } from "../local/regions.ts";
import { liveInstances, type Instance } from "./objects.ts";

/** The objects that do not hang. A visit to any other would wait for the end of its hang. */
export const awakeInstances = (): readonly Instance[] =>
  liveInstances().filter(({ observed }) => !isObjectHung(observed.ctx));

/** Lets the alarms notice skipped time. */
export async function renewAlarms(): Promise<void> {
  const sleepers = awakeInstances().filter(({ alarmAt }) => alarmAt !== null);
  await Promise.all(sleepers.map(async (one) => one.visit((current) => current.setAlarm(current.alarmAt))));
}

/** The calls run one after the other, so that no object hangs while another call waits for it. */
const turn = { isTaken: false };

export async function changeRegion(action: Action, region: string, env: object, send: Send): Promise<void> {
  // In a user's Worker, the variable may be absent or a list.
  const { SYNOD_REGIONS: lists = "wnam,enam,weur" } = env as { SYNOD_REGIONS?: string | readonly string[] };
  while (turn.isTaken) await scheduler.wait(1);
  turn.isTaken = true;
  try {
    await change(action, region, regionsIn(String(lists)), send);
    if (action === "resume") await renewAlarms();
  } finally {
    turn.isTaken = false;
  }
}
