/** Plays rounds of scenes at one site, and checks the site after each round. */
import { numberOf } from "../requests/driver.ts";
import type { Sender } from "../requests/encoding.ts";
import { compareHalves } from "./growth.ts";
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
  /** About how long a long run lasts. With 0, the run has two rounds, which are too few to show a leak. */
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

/** A route that neither waits nor streams has its turn once in this many rounds. */
const turnRounds = 6;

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
      if (!waitsOrStreams(route.name))
        return (index + round + 2 * shift) % turnRounds === 0
          ? [sceneAt(0, numberOf(seed, round, index) % 10 === 0)]
          : [];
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

/**
 * Plays two halves with the same number of rounds, in each of which every route has its turn.
 * @param playNext plays one round, and returns the number of its clients.
 * @throws {Error} if the live heap keeps growing.
 */
async function playHalves(site: Site, plan: Plan, playNext: () => Promise<number>): Promise<void> {
  const measure = async (): Promise<readonly Heap[]> => Promise.all(site.inspectors.map(liveHeap));
  const middleAt = performance.now() + (plan.seconds * 1000) / 2;
  let [rounds, clients] = [0, 0];

  const starts = await measure();
  for (; rounds < turnRounds || performance.now() < middleAt; rounds += 1) clients += await playNext();
  const middles = await measure();
  for (let round = 0; round < rounds; round += 1) clients += await playNext();
  plan.report(`each half had ${rounds} rounds, and both had ${clients} clients`);

  // A wait or a timer may outlast its client by a minute.
  await eventually(90, async () => {
    // An idle object would be evicted, and its leak with it.
    await checkObjects(site, []);
    const growths = (await measure()).flatMap((end, at) => {
      const found = compareHalves({ start: starts[at] ?? end, middle: middles[at] ?? end, end });
      return found.map(({ isLeak, text }) => ({ isLeak, text: `the live heap of process ${at + 1}: ${text}` }));
    });
    for (const { text } of growths) plan.report(text);
    return growths.find(({ isLeak }) => isLeak)?.text ?? null;
  });
}

/** @throws {Error} if the site has stopped working, or its memory keeps growing. */
export async function run(site: Site, root: Sender, plan: Plan): Promise<void> {
  const url = site.gateways[0]?.url ?? "";
  const crowded = await openStage(url, root);
  await storeLargeValues(crowded.callAt(url));
  const spare = await openStage(url, { ...root, namespace: spareNamespace });
  await spare.callAt(url)("PUT", "/kv/first", 1);
  const quiet = await Promise.all(
    Array.from({ length: quietStages }, async (_, at) => openStage(url, { ...root, namespace: `quiet-${at}` })),
  );

  let round = 0;
  const playNext = async (): Promise<number> => {
    round += 1;
    const statuses = await playRound(site, crowded, quiet, actsOf(plan, round));
    plan.report(`round ${round}: ${summaryOf(statuses)}`);
    await checkObjects(site, [crowded, ...quiet]);
    return statuses.length;
  };

  // The first round starts most objects.
  await playNext();
  if (plan.seconds > 0) await playHalves(site, plan, playNext);
  else {
    await playNext();
    plan.report("memory is not checked: that needs a long run (--minutes)");
  }
  await checkDuties(url, crowded, plan.calls);
}
