/** After a burst of proposals, a timer of each acceptor writes the rows that wait. Those rows are most of the bill. */
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { lower } from "../../support/lower-limits.ts";
import type { AcceptorNode } from "../nodes/acceptor-node.ts";
import { MeteredDeployment } from "./deployment.ts";

beforeEach(digestAtOnce);

const proposalsPerRequest = 100;
/** Shorter than the time after which the platform evicts an idle object. */
const restMs = 5_000;

/** Proposes the value for so many decisions at once. @returns the chosen value of each. */
async function propose(deployment: MeteredDeployment, decisions: number, value: string): Promise<readonly string[]> {
  const send = async (request: number): Promise<readonly string[]> => {
    const proposals = Array.from({ length: proposalsPerRequest }, (_, at) => ({ id: `${at}/${request}`, value }));
    const { text } = await deployment.send("POST /decisions", { proposals }, deployment.apiToken);
    return (JSON.parse(text) as { results: { value: string }[] }).results.map((result) => result.value);
  };
  const requests = Array.from({ length: decisions / proposalsPerRequest }, (_, request) => request);
  return (await deployment.finish(async () => Promise.all(requests.map(send)))).flat();
}

const rowsIn = ({ sql }: AcceptorNode, table: string): number => sql.all(`SELECT 1 FROM ${table}`).length;

it("[D6] 1,000 proposals and a rest cost a little more than one row for each, in each acceptor", async () => {
  const deployment = await MeteredDeployment.create();
  const { meter, world, cluster } = deployment;
  const { rowsWritten } = await meter.count(async () => {
    expect(new Set(await propose(deployment, 1_000, "first"))).toEqual(new Set(["first"]));
    await world.run(restMs);
  });

  expect(rowsWritten).toBeGreaterThan(3_000);
  expect(rowsWritten).toBeLessThan(3_300);
  for (const acceptor of cluster.acceptors.values()) {
    expect([rowsIn(acceptor, "decisions"), rowsIn(acceptor, "waiting")]).toEqual([1_000, 0]);
    expect(acceptor.isIdle).toBe(true);
  }
});

/** Begins a fault. @returns a function that ends it. */
type Fault = (acceptor: AcceptorNode) => () => void;

/** Each step but the last has one statement. The last one writes its rows, and fails at the deletion from `waiting`. */
const failSecondStatement: Fault = ({ disk }) => {
  const failure = vi.spyOn(disk, "failsAfter").mockReturnValue(1);
  return () => failure.mockRestore();
};

const crashSoon: Fault = (acceptor) => {
  acceptor.crashChance = 0.5;
  return () => void (acceptor.crashChance = 0);
};

it.for([
  { name: "is rolled back", begin: failSecondStatement },
  { name: "crashes", begin: crashSoon },
])("[D6] an idle write that $name in all acceptors loses no vote", async ({ begin }) => {
  // The idle write begins after the last response, and takes many steps.
  onTestFinished(lower({ idleMs: 1_000, idleRows: 10 }));
  const deployment = await MeteredDeployment.create();
  const { world, cluster } = deployment;
  const acceptors = [...cluster.acceptors.values()];
  await propose(deployment, 100, "first");

  const ends = acceptors.map(begin);
  await world.run(restMs);
  for (const end of ends) end();
  expect(world.counts["idle-write"]).toBeGreaterThanOrEqual(acceptors.length);
  for (const acceptor of acceptors) expect(rowsIn(acceptor, "waiting")).toBeGreaterThan(0);

  deployment.replaceGateways();
  const chosen = new Set(await propose(deployment, 100, "second"));
  expect(chosen, "D6 each decision keeps its value").toEqual(new Set(["first"]));
});
