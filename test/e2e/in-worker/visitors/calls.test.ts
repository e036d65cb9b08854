/** Visitors leave at seeded moments inside each call of the library, while patient visitors make the same call. */
import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { afterAll, beforeAll, describe, it } from "vitest";
import { RandomStream } from "../../../support/random-stream.ts";
import { firstSeed } from "../../../support/seed.ts";
import { rows, type Row } from "./calls.ts";
import { arrangements, startSite, testApp, type Arrangement, type Site } from "./site.ts";
import type { Visit, Visits } from "./visit.ts";

const leastRounds = 10;
/** On a busy machine, many resets arrive before the call or after it. Further rounds make up for them. */
const mostRounds = 200;
const wantedInside = 4;
/** After one slow measurement, rounds are long, and nearly all visitors leave after the call. So it is repeated. */
const roundsPerMeasurement = 5;

/**
 * The visitors of a row who have left inside its call. The runtime has cancelled their routes, unless the row is one that
 * outlasts its visitor, or Synod is embedded: its calls of objects keep the app's request alive (W5).
 */
async function leftInside(site: Site, arrangement: Arrangement, name: string, row: Row): Promise<readonly Visit[]> {
  const visits = Object.entries((await site.visit("/visits")) as Visits)
    .filter(([path]) => path.startsWith(`/${name}/`))
    .map(([, visit]) => visit);
  if (row.outlastsVisitor) return visits.filter(({ mustFinish }) => mustFinish);
  return visits.filter((visit) => visit.hasLeft && (arrangement === "embedded" || !("result" in visit)));
}

/** One visitor leaves after `leaveMs`, and a patient one arrives after `followMs`. @returns what the patient one gets. */
async function playRound(site: Site, path: string, leaveMs: number, followMs: number): Promise<unknown> {
  const { leave } = await site.request(`${path}/leaves`);
  const [result] = await Promise.all([
    pause(followMs).then(async () => site.visit(`${path}/stays`)),
    pause(leaveMs).then(leave),
  ]);
  return result;
}

describe.each(arrangements)("[G56] visitors who leave harm no patient visitor: %s", (arrangement) => {
  let site: Site;
  beforeAll(async () => {
    site = await startSite(testApp, arrangement);
    assert.equal(await site.visit("/prepare"), null);
  });
  afterAll(async () => site.stop());

  it.concurrent.for(Object.entries(rows))("%s", async ([name, row], { expect }) => {
    const random = new RandomStream(firstSeed + Object.keys(rows).indexOf(name));
    await site.visit(`/${name}/${name}-warm`);
    async function measureCall(round: number): Promise<number> {
      const began = performance.now();
      expect(await site.visit(`/${name}/${name}-alone-${round}`)).toEqual(row.expected);
      return performance.now() - began;
    }

    let callMs = 0;
    for (let round = 0; round < mostRounds; round += 1) {
      if (round >= leastRounds && (await leftInside(site, arrangement, name, row)).length >= wantedInside) break;
      if (round % roundsPerMeasurement === 0) callMs = await measureCall(round);
      const [leaveMs, followMs] = [random.between(0, callMs), random.between(0, callMs)];
      expect(await playRound(site, `/${name}/${name}-${round}`, leaveMs, followMs)).toEqual(row.expected);
    }
    expect(await site.visit(`/${name}/${name}-afterwards`)).toEqual(row.expected);

    expect(await leftInside(site, arrangement, name, row)).not.toEqual([]);
    if (!row.outlastsVisitor) return;
    const unfinished = async (): Promise<unknown> =>
      (await leftInside(site, arrangement, name, row)).filter(({ result }) => result !== row.expected);
    await expect.poll(unfinished, { timeout: 25_000 }).toEqual([]);
  });
});
