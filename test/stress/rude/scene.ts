/** One scene: clients send requests to one route and leave, and what they waited for happens. */
import { setTimeout as sleep } from "node:timers/promises";
import { requestOf } from "../requests/encoding.ts";
import { RandomStream } from "../../support/random-stream.ts";
import { Connection, exits, type Opening, type Transport } from "./connection.ts";
import type { Site } from "./sites.ts";
import { spareNamespace, type Stage } from "./stage.ts";
import { prepare, waitsOrStreams, type Setting } from "./subjects.ts";
import { randomDraft, type Target } from "./targets.ts";

/** When a client leaves. The last three stay until the change happens. */
const moments = [
  "mid-request",
  "after-request",
  "at-response",
  "while-waiting",
  "at-change",
  "after-change",
  "stops-reading",
] as const;
type Moment = (typeof moments)[number];

export interface Scene {
  readonly target: Target;
  readonly transport: Transport;
  /** False: the scene has one client, and small responses. */
  readonly isCrowd: boolean;
  /** Determines all choices of the scene. */
  readonly seed: number;
}

/** The time after which a request counts as waiting. */
const waitingMs = 30;
/** How long a client waits for a response that is due. */
const patienceMs = 3000;

function openingOf(
  site: Site,
  stage: Stage,
  { target, transport }: Scene,
  setting: Setting,
  moment: Moment,
  random: RandomStream,
): Opening {
  const sender = random.chance(0.3) && !/tokens\/self|logout/.test(target.route.name) ? stage.user : stage.root;
  const request = requestOf(target.route, randomDraft(target, setting, random), sender);
  // Requests that change a whole namespace go to a spare one. All stages share it, so that no objects start later.
  const path = request.target.replace(/^\/ns\/spare-[^/]+/, `/ns/${spareNamespace}`);
  const isUpload = moment === "mid-request" && request.body !== undefined && random.chance(0.5);
  return {
    url: random.pick(site.gateways).url,
    request: { ...request, target: random.pick(site.mounts) + path },
    transport: isUpload ? "open-body" : transport,
    messages: setting.messages ?? [request.body ?? ""],
    // Most of a small request is its head, so the cut comes late.
    share: moment === "mid-request" ? random.between(0.85, 1) : 1,
    reads: moment !== "stops-reading",
  };
}

/** @returns the status that each client has seen, or 0 if it left before the response. */
export async function play(site: Site, stage: Stage, scene: Scene): Promise<readonly number[]> {
  const { target, isCrowd, seed } = scene;
  const random = new RandomStream(seed);
  const route = target.route.name;
  const call = stage.callAt(random.pick(site.gateways).url);
  const isLarge = isCrowd && random.chance(0.4);
  const setting = await prepare({ call, route, name: `n${seed >>> 0}`, isLarge, wait: random.pick([1, 2]) });
  // Races take a few milliseconds at most, so short pauses are the likeliest.
  const pauseMs = (): number => random.between(0, 1) ** 3 * 30;

  const clients = Array.from({ length: isCrowd ? 4 : 1 }, () => {
    const moment = random.pick(moments);
    const connection = new Connection(openingOf(site, stage, scene, setting, moment, random));
    return { moment, connection, exit: random.pick(exits), delayMs: pauseMs() };
  });
  const leave = async (moment: Moment, after: (connection: Connection) => Promise<unknown>): Promise<unknown> =>
    Promise.all(
      clients
        .filter((one) => one.moment === moment)
        .map(async ({ connection, exit, delayMs }) => {
          await after(connection);
          if (delayMs >= 1) await sleep(delayMs);
          connection.leave(exit);
        }),
    );
  const sent = async (one: Connection): Promise<unknown> => one.sent;
  const responseMs = waitsOrStreams(route) && !target.streams ? waitingMs : patienceMs;
  const answered = async (one: Connection): Promise<unknown> =>
    Promise.race([one.answered, sleep(responseMs, null, { ref: false })]);

  try {
    await Promise.all([
      leave("mid-request", sent),
      leave("after-request", sent),
      leave("at-response", answered),
      leave("while-waiting", async (one) => answered(one).then(async () => sleep(10))),
      ...clients
        .filter(({ moment }) => moments.indexOf(moment) >= 4)
        .map(async ({ connection }) => answered(connection)),
    ]);
    await sleep(pauseMs());
    await Promise.all([setting.happen?.(), leave("at-change", sent)]);
    await leave("after-change", answered);
    if (isLarge) await sleep(100);
    await leave("stops-reading", answered);
  } finally {
    for (const { connection } of clients) connection.leave("close");
  }
  // For the clients that stayed, this is a change after they have left.
  await setting.clear?.();
  return clients.map(({ connection }) => connection.status);
}
