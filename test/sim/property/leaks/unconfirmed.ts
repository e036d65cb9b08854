/**
 * Runs one seed with an API token that has every right on data. It sends each random request three times: unconfirmed,
 * confirmed, and unconfirmed again. So it also holds leases, locks, instances and attempts, and repeats what is stored.
 */
import { answer } from "../../../../src/replica/reads/query.ts";
import { instant } from "../../../../src/support/brand.ts";
import { verbs, type Rule } from "../../../../src/tokens/rules.ts";
import { digestAtOnce, drawUuids } from "../../../support/gateway/http.ts";
import { Contents } from "./contents.ts";
import { Draws, type Generators } from "./draws.ts";
import { Grants, subjects, type Subject } from "./grants.ts";
import { progressReport } from "./job-requests.ts";
import { generators } from "./requests.ts";
import { answerFetches, Site, type Sent } from "./site.ts";

const requestsPerRoute = 5;
/** A renewal needs the id of something that exists, which a random request seldom has. */
const furtherTries = 300;
const lastRounds = 20;

/** The routes that renew. Each must move an expiry at least once, and no other route may. */
export const renewingRoutes: Readonly<Partial<Record<Subject, readonly string[]>>> = {
  keys: ["renewLease", "/v3/lease/keepalive", "PUT /v1/session/renew/"],
  locks: ["renewLock", "proclaim"],
  jobs: ["reportAttempts", "reportProgress"],
  services: [
    ...["registerInstance", "updateInstance", "changeInstances", "reportCheck"],
    ...["pass", "warn", "update"].map((verb) => `PUT /v1/agent/check/${verb}/`),
  ],
};

const revocations = /^(revokeLease|\/v3\/lease\/revoke|PUT \/v1\/session\/destroy\/)$/;
const grants = new Grants([...subjects, "store" as const].map((on): Rule => ({ ns: "n", on, may: verbs[on] })));

export interface UnconfirmedRun {
  /** The routes with which the unconfirmed token has moved an expiry. */
  readonly renewedBy: readonly string[];
  readonly violation: string | null;
}

export async function runUnconfirmed(seed: number, subject: Subject): Promise<UnconfirmedRun> {
  const restorers = [drawUuids(seed), digestAtOnce(), answerFetches()];
  try {
    return await play(seed, subject);
  } finally {
    for (const restore of restorers) restore();
  }
}

async function play(seed: number, subject: Subject): Promise<UnconfirmedRun> {
  const site = new Site();
  // Otherwise an expiry would count as a change by the request that happens to follow it.
  site.store.endsLeases = false;
  const contents = new Contents(site.root, grants, 0);
  await contents.fill(subject === "jobs");
  const rootLeases = (await stateOf(site, subject)).leaseIds;
  const draw = new Draws(seed, grants);
  for (const text of contents.responses) draw.learn(text);

  const token = site.token(...grants.rules);
  const renewedBy = new Set<string>();
  const sendUnconfirmed = async (route: string, sent: Sent): Promise<string | null> => {
    const before = await stateOf(site, subject);
    token.state = "unconfirmed";
    await site.exchange(token, sent);
    const after = await stateOf(site, subject);

    const revoked = before.leaseIds.filter((id) => !after.leaseIds.includes(id));
    const hasRevokedOwn =
      revocations.test(route) && revoked.length > 0 && !revoked.some((id) => rootLeases.includes(id));
    if (hasRevokedOwn) return null;
    if (before.expiries !== after.expiries) renewedBy.add(route);
    if (before.data === after.data) return null;
    return `[Z12] ${route} has changed more than an expiry: ${JSON.stringify(sent)}\n${before.data}\n${after.data}`;
  };

  for (const [route, generate] of scheduleOf(subject, draw, renewedBy)) {
    draw.revision = site.store.driver.store.revision;
    const sent = generate(draw);
    const first = await sendUnconfirmed(route, sent);

    token.state = "confirmed";
    draw.learn((await site.exchange(token, sent)).text);

    const violation = first ?? (await sendUnconfirmed(route, sent));
    if (violation !== null) return { renewedBy: [], violation };
  }
  return { renewedBy: [...renewedBy], violation: null };
}

/** Draws each route equally often, and then mostly those that should renew but have not yet. */
function* scheduleOf(subject: Subject, draw: Draws, renewedBy: ReadonlySet<string>): Generator<Route> {
  const progress = subject === "jobs" && { reportProgress: progressReport };
  const routes = Object.entries({ ...generators[subject], ...progress });
  for (let round = 0; round < requestsPerRoute; round += 1) {
    const ranked = routes.map((route) => ({ route, rank: draw.between(0, 1) }));
    yield* ranked.toSorted((a, b) => a.rank - b.rank).map(({ route }) => route);
  }

  for (let tries = 0; tries < furtherTries; tries += 1) {
    const open = routes.filter(([route]) => renewingRoutes[subject]?.includes(route) === true && !renewedBy.has(route));
    if (open.length === 0) break;
    yield draw.pick(draw.chance(0.7) ? open : routes);
  }

  // The things to renew now exist, so a request that does more than renew would take effect.
  const renewing = routes.filter(([route]) => renewedBy.has(route));
  for (let round = 0; round < lastRounds; round += 1) yield* renewing;
}

type Route = readonly [name: string, generate: Generators[string]];

interface State {
  readonly leaseIds: readonly string[];
  readonly expiries: string;
  /** Each change of a key, a lock, an instance or a job makes a revision. Leases, limits and decisions make none. */
  readonly data: string;
}

async function stateOf(site: Site, subject: Subject): Promise<State> {
  const { store } = site.store.driver;
  const now = instant(site.store.now);
  const leases = store.leases("", 10_000);
  const limits = answer(store, { type: "rate-limits", prefix: "", after: null, limit: 1_000 }, now);
  if (limits.type !== "rate-limits") throw new Error("a query has another result");

  const decisions = subject === "decisions" ? await site.root.must("GET /decisions?prefix=") : null;
  const ttls = leases.map(({ id, ttlMs }) => [id, ttlMs]);
  return {
    leaseIds: leases.map(({ id }) => id),
    expiries: JSON.stringify(leases),
    data: JSON.stringify({ revision: store.revision, decisions, limits: limits.rows, ttls }),
  };
}
