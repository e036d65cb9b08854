/** The platform is slow or unreliable in all regions at once, while programs make calls and hold resources. */
import { slowCommits } from "../../../test/sim/faults/disks.ts";
import { home, QuietApp } from "../../../test/sim/gray/quiet-app.ts";
import { replace } from "../../../test/sim/library/globals.ts";
import type { Figures } from "../comparison.ts";
import { sum } from "../statistics.ts";
import { failCalls } from "./failing-calls.ts";
import { Programs, type LibraryCall } from "./programs.ts";
import { timesByKind, withLibrary, type Scenario, type Scenarios } from "./scenario.ts";

/** A registration that is not renewed leaves the lookups within this time, in ms. */
const faultMs = 55_000;
/** Calls in the fault's last ms are not measured, because the fault ends before their retries do. */
const unmeasuredMs = 15_000;
const recoveryMs = 8_000;

/** A call that is still open counts as failed. */
function failuresByKind(calls: readonly LibraryCall[]): Figures {
  const figures: Record<string, number> = {};
  for (const [kind, ofKind] of Map.groupBy(calls, (call) => call.kind))
    figures[`${kind}, failures`] = ofKind.filter(({ hasSucceeded }) => !hasSucceeded).length;
  return figures;
}

/** Lets `ms` pass. @returns what the objects of both namespaces have done meanwhile. */
async function workDuring(app: QuietApp, ms: number): Promise<Figures> {
  const { queues } = app.cluster;
  const rows = (): number => sum(app.objects.map(({ sql }) => sql.changes));
  const before = { calls: queues.calls, rows: rows(), ballots: app.takeovers.length };
  await app.world.run(ms);
  return {
    calls: queues.calls - before.calls,
    rows: rows() - before.rows,
    ballots: app.takeovers.length - before.ballots,
  };
}

/** Gives the app a token that may also add and run jobs. */
async function deploy(seed: number): Promise<QuietApp> {
  const app = await QuietApp.deployed(seed);
  const rules = [
    ...["keys", "decisions", "services", "locks"].map((on) => ({ ns: "default", on, may: ["read", "write"] })),
    { ns: "default", on: "jobs", may: ["add", "work"] },
  ];
  app.token = await app.finish(async () => app.send(home, "POST /tokens", { name: "programs", rules }));
  if (app.failures > 0) throw new Error("the token was not stored");
  return app;
}

/** @returns a function that ends the fault. */
type Fault = (app: QuietApp) => () => void;

function during(beginFault: Fault): Scenario {
  return async (seed) => {
    const app = await deploy(seed);
    const { world } = app;
    return withLibrary(world, async () => {
      const programs = new Programs(app, seed);
      await programs.startHolders();
      programs.startCallers();
      await world.run(4_000);

      const beganAt = world.now;
      const endFault = beginFault(app);
      const work = await workDuring(app, faultMs);

      const endedAt = world.now;
      endFault();
      await world.run(recoveryMs);

      const calls = programs.callsBetween(beganAt, endedAt - unmeasuredMs);
      const laterCalls = programs
        .callsBetween(endedAt, world.now)
        .map((call) => ({ ...call, kind: "after the fault" }));
      return {
        ...timesByKind([...calls, ...laterCalls], world.now),
        ...failuresByKind(calls),
        ...programs.losses,
        ...work,
      };
    });
  };
}

const slowDisks: Fault = ({ objects }) => {
  slowCommits(objects, 1_000);
  return () => slowCommits(objects, 0);
};

/** The lags of a link's two ends add up to 1.5 s. */
const longRoundTrips: Fault = ({ cluster: { regions, network } }) => {
  for (const region of regions) network.lag(region, 750);
  return () => regions.forEach((region) => network.lag(region, 0));
};

/** Each call for which `isLate` is true reaches its object 3 s late. */
function delayCalls({ world, cluster: { queues } }: QuietApp, isLate: (object: object) => boolean): () => void {
  const enqueue = queues.enqueue.bind(queues);
  return replace(queues, "enqueue", (object: object, receive: () => void) => {
    if (isLate(object)) world.after(3_000, () => enqueue(object, receive));
    else enqueue(object, receive);
  });
}

const stalls: Fault = (app) => delayCalls(app, () => app.world.chance(0.2));

const slowSystem: Fault = (app) => {
  const acceptors = new Set<object>(app.system.acceptors.values());
  return delayCalls(app, (object) => acceptors.has(object));
};

const errors: Fault = ({ world, objects }) => failCalls(world, objects, 0.2);

export const platformScenarios: Scenarios = {
  "slow platform, commits of 1 s": during(slowDisks),
  "slow platform, round trips 1.5 s longer": during(longRoundTrips),
  "slow platform, 20 % of calls stall for 3 s": during(stalls),
  "slow platform, 20 % of calls fail": during(errors),
  "slow platform, the acceptors of _system are 3 s late": during(slowSystem),
};
