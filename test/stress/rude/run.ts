/** Plays rounds of scenes at one site, and checks the site after each round. */
import { limits } from "../../../src/support/limits.ts";
import { numberOf } from "../requests/driver.ts";
import type { Sender } from "../requests/encoding.ts";
import { checkDuties, checkObjects, eventually } from "./health.ts";
import { liveHeap, type Heap } from "./heap.ts";
import { play, type Scene } from "./scene.ts";
import type { Site } from "./sites.ts";
import { openStage, spareNamespace, type Stage } from "./stage.ts";
import { storeLargeValues, waitsOrStreams } from "./subjects.ts";
import type { Target } from "./targets.ts";

export interface Plan {
  readonly seed: number;
  readonly targets: readonly Target[];
  /** Shifts the turns of the routes, so that the short runs of the three sites together reach all of them. */
  readonly shift: number;
  /** Further rounds begin until this time has passed. There are at least two. */
  readonly seconds: number;
  /** The paths that Synod has called at the driver's listener. */
  readonly calls: ReadonlySet<string>;
  readonly report: (line: string) => void;
}

/**
 * Each of these namespaces plays one scene at a time, with one client. Some faults show only when an object's last
 * request ends, so a crowd hides them.
 */
const quietStages = 6;
/** How many scenes with several clients run at once, in one further namespace. */
const crowds = 3;

/**
 * The growth of a heap that is no leak, however long the run. Handles vary with the objects that have started. Bytes
 * grow while caches fill, up to their budget, which leaves out the small ones.
 */
const slack: Heap = { handles: 4000, bytes: 1.5 * limits.memory.isolateBufferBytes };

/** The scenes of one route and transport. The more parameters a route that waits has, the more scenes it gets. */
function actsOf({ seed, targets, shift }: Plan, round: number): readonly (readonly Scene[])[] {
  const acts = targets.flatMap((target, index) =>
    target.transports.map((transport) => {
      const { route, parameters, streams } = target;
      const sceneAt = (at: number, isCrowd: boolean): Scene => ({
        target,
        transport,
        isCrowd,
        seed: numberOf(seed, round, route.name, transport, at),
      });
      // Each other route has its turn in every sixth round.
      if (!waitsOrStreams(route.name))
        return (index + round + 2 * shift) % 6 === 0 ? [sceneAt(0, numberOf(seed, round, index) % 10 === 0)] : [];
      // Each flag of a stream selects other code, which runs for as long as the stream.
      const flags = streams ? parameters.filter(({ schema }) => schema.type === "boolean").length : 0;
      const length = 1 + parameters.length / 4 + 5 * flags;
      return Array.from({ length }, (_, at) => sceneAt(at, (at + index + round) % 6 === 0));
    }),
  );
  return acts.toSorted((a, b) => b.length - a.length);
}

/** @returns the status that each client has seen. */
async function playRound(
  site: Site,
  crowded: Stage,
  quiet: readonly Stage[],
  acts: readonly (readonly Scene[])[],
): Promise<readonly number[]> {
  const statuses: number[] = [];
  const playAll = async (stages: readonly Stage[], isCrowd: boolean): Promise<unknown> => {
    // A wait may outlast its client at a replica. So a stage plays a whole act, which other routes then cannot disturb.
    const left = acts.map((act) => act.filter((scene) => scene.isCrowd === isCrowd)).values();
    return Promise.all(
      stages.map(async (stage) => {
        for (const act of left) for (const scene of act) statuses.push(...(await play(site, stage, scene)));
      }),
    );
  };
  await Promise.all([
    playAll(quiet, false),
    playAll(
      Array.from({ length: crowds }, () => crowded),
      true,
    ),
  ]);
  return statuses;
}

function summaryOf(statuses: readonly number[]): string {
  const groups = Map.groupBy(statuses, (status) => (status === 0 ? "no response" : `${Math.floor(status / 100)}xx`));
  const counts = [...groups].map(([name, { length }]) => `${name}: ${length}`);
  return `${statuses.length} clients (${counts.toSorted().join(", ")})`;
}

/** @throws {Error} if the site has stopped working, or its memory has grown. */
export async function run(site: Site, root: Sender, plan: Plan): Promise<void> {
  const endsAt = performance.now() + plan.seconds * 1000;
  const url = site.gateways[0]?.url ?? "";
  const crowded = await openStage(url, root);
  await storeLargeValues(crowded.callAt(url));
  const spare = await openStage(url, { ...root, namespace: spareNamespace });
  await spare.callAt(url)("PUT", "/kv/first", 1);
  const quiet = await Promise.all(
    Array.from({ length: quietStages }, async (_, at) => openStage(url, { ...root, namespace: `quiet-${at}` })),
  );

  const playAndCheck = async (round: number): Promise<number> => {
    const statuses = await playRound(site, crowded, quiet, actsOf(plan, round));
    plan.report(`round ${round}: ${summaryOf(statuses)}`);
    await checkObjects(site, [crowded, ...quiet]);
    return statuses.length;
  };

  // The first round fills the caches, and starts all objects.
  await playAndCheck(1);
  const before = await Promise.all(site.inspectors.map(liveHeap));
  let clients = 0;
  for (let round = 2; round === 2 || performance.now() < endsAt; round += 1) clients += await playAndCheck(round);

  const heapFault = async (): Promise<string | null> => {
    // An idle object would be evicted, and its leak with it.
    await checkObjects(site, []);
    const after = await Promise.all(site.inspectors.map(liveHeap));
    const growths = after.map(({ handles, bytes }, at) => ({
      handles: handles - (before[at]?.handles ?? 0),
      bytes: bytes - (before[at]?.bytes ?? 0),
    }));
    const told = growths.map(({ handles, bytes }) => `${handles} handles and ${(bytes / 1e6).toFixed(1)} MB`);
    const change = `with ${clients} clients, the live heap has grown by ${told.join("; ")}`;
    plan.report(change);
    return growths.some(({ handles, bytes }) => handles > slack.handles || bytes > slack.bytes) ? change : null;
  };
  // A wait or a timer may outlast its client by a minute.
  await Promise.all([checkDuties(url, crowded, plan.calls), eventually(90, heapFault)]);
}
