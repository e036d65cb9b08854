/** Runs one seed: the same random requests of one API token against two namespaces, and compares what happened. */
import { digestAtOnce, drawUuids } from "../../../support/gateway/http.ts";
import { Contents } from "./contents.ts";
import { Draws } from "./draws.ts";
import { planOf, type Plan } from "./plan.ts";
import { generators, monitorRequests } from "./requests.ts";
import { answerFetches, Site, type Received, type Sent } from "./site.ts";

export interface Exchange {
  readonly route: string;
  readonly sent: Sent;
  readonly received: Received;
}

export interface Result {
  /** Those with the first namespace. */
  readonly exchanges: readonly Exchange[];
  /** How much of root's data had to stay as it was, and how much differed between the namespaces. */
  readonly protectedItems: number;
  readonly hiddenItems: number;
  readonly violation: string | null;
}

interface Played {
  readonly exchanges: readonly Exchange[];
  readonly paths: readonly string[];
  readonly before: readonly string[];
  readonly after: readonly string[];
}

export async function runSeed(seed: number): Promise<Result> {
  const plan = planOf(seed);
  const [first, second] = [await play(seed, plan, 0), await play(seed, plan, 1)];
  const fault = leakIn(first, second) ?? changeIn(first) ?? failureIn(first);
  return {
    exchanges: first.exchanges,
    protectedItems: first.paths.length,
    hiddenItems: first.before.filter((text, at) => text !== second.before[at]).length,
    violation: fault && `${fault}\nrules: ${JSON.stringify(plan.grants.rules.filter(({ ns }) => ns !== "n2"))}`,
  };
}

async function play(seed: number, plan: Plan, side: 0 | 1): Promise<Played> {
  const { subject, grants } = plan;
  const restorers = [drawUuids(seed), digestAtOnce(), answerFetches()];
  try {
    const site = new Site();
    const contents = new Contents(site.root, grants, side);
    await contents.fill(subject === "jobs" || seed % 5 === 0);
    if (plan.monitors === true) await site.recordRun(side === 0 ? [] : ["other-tenant"]);
    const paths = contents.protectedPaths;
    // This also fills the gateway's caches with root's reads.
    const before = await readAll(site, paths);
    const draw = new Draws(seed, grants);
    // Ids are no secrets. Those with a name that only one namespace has would make the requests differ.
    for (const text of contents.responses) if (!/"[ab]-2/.test(text)) draw.learn(text);
    const exchanges = await sendRequests(site, contents, plan, draw);
    // Each lease of 5 s or 10 s ends, and each schedule fires twice.
    for (const ms of [21_000, 21_000]) await site.runTimers(ms);
    return { exchanges, paths, before, after: side === 0 ? await readAll(site, paths) : [] };
  } finally {
    for (const restore of restorers) restore();
  }
}

async function sendRequests(
  site: Site,
  contents: Contents,
  { subject, grants, routes, requests, resetsKeys, monitors }: Plan,
  draw: Draws,
): Promise<readonly Exchange[]> {
  const token = site.token(...grants.rules);
  const [own, all] = [
    Object.entries(generators[subject]).filter(([route]) => routes.test(route)),
    Object.values(generators).flatMap((one) => Object.entries(one)),
  ];
  const exchanges: Exchange[] = [];
  while (exchanges.length < requests) {
    if (resetsKeys === true && exchanges.length % 3 === 2) await contents.resetKeys();
    const usual = draw.chance(own.length > 2 ? 0.9 : 0.2) ? own : all;
    const [route, generate] = draw.pick(monitors === true ? Object.entries(monitorRequests) : usual);
    draw.revision = site.store.driver.store.revision;
    const sent = generate(draw);
    const received = await site.exchange(token, sent);
    draw.learn(received.text);
    exchanges.push({ route, sent, received });
    if (draw.chance(0.1)) await site.runTimers(1000);
  }
  return exchanges;
}

/** Leaves out what changes by itself: the revision of the whole store, the time that a lease or permit has left, and why jobs wait. */
async function readAll(site: Site, paths: readonly string[]): Promise<readonly string[]> {
  const texts: string[] = [];
  for (const path of paths) {
    const { text } = await site.exchange(site.root, [`GET ${path}`]);
    texts.push(
      text.replaceAll(
        /"(revision|index|remaining|retryAfter|retryAfterMs|resetAfterMs)":[\d.]+|"waiting":\{"reason"[^}]*\}/g,
        "",
      ),
    );
  }
  return texts;
}

/** Consul's index is a revision, and its header says that a list has left something out. The manual lists both as visible. */
function comparable({ received: { status, headers, text } }: Exchange): string {
  const { "x-consul-index": _, "x-consul-results-filtered-by-acls": __, ...others } = headers;
  return JSON.stringify([status, text, others]);
}

function leakIn(first: Played, second: Played): string | null {
  for (const [at, one] of first.exchanges.entries()) {
    const other = second.exchanges[at] ?? one;
    if (comparable(one) === comparable(other)) continue;
    const earlier = first.exchanges.slice(Math.max(0, at - 5), at).map(({ sent }) => JSON.stringify(sent));
    return [
      `[Z26] the responses to ${one.route} differ: ${JSON.stringify(one.sent)}`,
      ...[one, other].map(({ received }) => JSON.stringify(received)),
      `after:\n${earlier.join("\n")}`,
    ].join("\n");
  }
  return null;
}

function changeIn({ paths, before, after }: Played): string | null {
  const at = before.findIndex((text, index) => text !== after[index]);
  return at < 0 ? null : `[Z27] ${paths[at]} has changed:\n${before[at]}\n${after[at]}`;
}

/** Equal failures would hide a leak. etcd's and Consul's API have the status 500 for ordinary refusals, too. */
function failureIn({ exchanges }: Played): string | null {
  const failed = exchanges.find(({ sent, received }) => received.status >= 500 && !/\/v[13]\//.test(sent[0]));
  return failed === undefined ? null : `a request has failed: ${JSON.stringify(failed)}`;
}
