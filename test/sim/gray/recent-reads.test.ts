/** Many `local` reads with a `max-age` at one replica, while its barriers are quick or slow. Time is virtual. */
import { expect, it } from "vitest";
import { Deployment, key } from "./deployment.ts";

const region = "weur";
const maxAgeMs = 500;
const read = { type: "read", consistency: { type: "local", maxAgeMs }, query: { type: "get", key } } as const;

interface Served {
  readonly waitedMs: number;
  readonly ageMs: number;
}

/** Sends reads for 5 s. A read that fails has waited for ever. */
async function readSteadily({ world, cluster }: Deployment, pauseMs: number): Promise<readonly Served[]> {
  const served: Served[] = [];
  for (let at = 0; at < 5_000 / pauseMs; at += 1) {
    const sentAt = world.now;
    cluster.replica(region).ask(read, (reply) => {
      if (reply?.type === "result") served.push({ waitedMs: world.now - sentAt, ageMs: reply.ageMs ?? Infinity });
      else served.push({ waitedMs: Infinity, ageMs: 0 });
    });
    await world.run(pauseMs);
  }
  await world.run(5_000);
  expect(served).toHaveLength(5_000 / pauseMs);
  return served;
}

it("[R19] the reads of one `max-age` need one barrier", async () => {
  const deployment = await Deployment.ledBy("enam", "atlantic");
  const before = deployment.acceptorCalls;
  await readSteadily(deployment, 20);
  // Ten barriers ask two acceptors each. The replica's first contacts come on top.
  expect(deployment.acceptorCalls - before, "[R19] calls of acceptors").toBeLessThanOrEqual(30);
});

it("[R19] when barriers turn slow, no read gets too old a state, and only the first ones wait twice", async () => {
  const deployment = await Deployment.ledBy("enam", "atlantic");
  // More frequent reads would wait for one of the `barriersInFlight`.
  const pauseMs = 250;
  await readSteadily(deployment, pauseMs);
  deployment.cluster.network.lag(region, 700);

  const first = await readSteadily(deployment, pauseMs);
  const tooOld = first.filter(({ ageMs, waitedMs }) => ageMs > Math.max(maxAgeMs, waitedMs + 1));
  expect(tooOld, "[R19] states that are too old").toEqual([]);

  const later = await readSteadily(deployment, pauseMs);
  // A barrier takes about 790 ms.
  expect(Math.max(...later.map(({ waitedMs }) => waitedMs)), "[R19] the longest wait").toBeLessThan(1_100);
});
