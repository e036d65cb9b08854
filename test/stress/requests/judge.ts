/** Sends a generated request beside valid ones, and says what went wrong. */
import { setTimeout as sleep } from "node:timers/promises";
import { curlOf, send, type Reply, type Request } from "./http.ts";
import type { Route } from "./routes.ts";

export interface Fault {
  readonly kind: "server error" | "schema" | "neighbour";
  readonly detail: string;
}

export interface Verdict {
  readonly reply: Reply;
  readonly faults: readonly Fault[];
}

/** Consul refuses these requests with 500, and its clients expect that status and these words. */
const consulRefusal =
  /^(Missing (node|service|check)|ServiceID ".*" does not exist|Check '|CheckID |Invalid (Behavior|Session TTL)|Session TTL |failed session lookup|(invalid|missing) session|No path to datacenter)/s;

/** etcd's locks, elections and streams refuse with the code 2, which is a 500 too. An internal error has the code 13. */
const etcdRefusal = /"(grpc_)?code":2[,}]/;

/** A gateway combines only the requests that arrive together, so a crowd needs several copies of each request. */
const crowdSize = 12;
/** The search ends after this many crowds if none has failed, and otherwise after four times as many. */
const crowdRounds = 4;

/** A gateway combines requests of one subject, so those are the likeliest victims. */
export function relatedTo(request: Request, neighbours: readonly Request[]): readonly Request[] {
  const subjectOf = ({ target }: Request): string | undefined => target.split(/[/?]/)[3];
  const related = neighbours.filter((one) => subjectOf(one) === subjectOf(request));
  return related.length > 0 ? related : neighbours;
}

const isSuccess = ({ ending, status }: Reply): boolean => ending === "complete" && status >= 200 && status < 300;

/** A busy machine can cause these replies too. */
const mayBeOverload = ({ ending, status }: Reply): boolean => ending === "broken" || status === 503 || status === 504;

export const describe = ({ ending, status, text }: Reply): string =>
  `${ending === "complete" ? status : ending} ${text.slice(0, 400).trim()}`;

/** Repeats a request for about a minute, while its reply may be due to a busy machine. */
export async function sendPatiently(url: string, request: Request): Promise<Reply> {
  const deadline = performance.now() + 60_000;
  for (;;) {
    const reply = await send(url, request);
    if (!mayBeOverload(reply) || performance.now() > deadline) return reply;
    await sleep(250);
  }
}

function faultsOf(route: Route, reply: Reply): readonly Fault[] {
  if (reply.ending === "left" && reply.status !== 500) return [];
  const isRefusal =
    (route.name.includes(" /v1/") && consulRefusal.test(reply.text)) ||
    (/ \/v3\/(lock|election|watch|lease\/keepalive)/.test(route.name) && etcdRefusal.test(reply.text));
  if (reply.ending === "broken" || (reply.status === 500 && !isRefusal))
    return [{ kind: "server error", detail: describe(reply) }];
  const misfit = route.misfit(reply);
  return misfit === null ? [] : [{ kind: "schema", detail: `${misfit}: ${describe(reply)}` }];
}

const harmTo = (neighbour: Request, reply: Reply): Fault => ({
  kind: "neighbour",
  detail: `${describe(reply)}\n  the valid request: ${curlOf(neighbour)}`,
});

/** Sends copies of the neighbours and of `odd` at once. @returns the neighbours that failed. */
async function failuresInCrowd(
  url: string,
  neighbours: readonly Request[],
  odd: Request | null,
): Promise<readonly (readonly [Request, Reply])[]> {
  const crowd = Array.from({ length: crowdSize }, () => (odd === null ? neighbours : [...neighbours, odd])).flat();
  const replies = await Promise.all(crowd.map(async (one) => [one, await send(url, one)] as const));
  return replies.filter(([one, reply]) => one !== odd && !isSuccess(reply));
}

/** A request is guilty if three crowds with it fail, while the same crowds without it succeed. */
async function harmInCrowds(url: string, neighbours: readonly Request[], odd: Request): Promise<readonly Fault[]> {
  const related = relatedTo(odd, neighbours);
  let harmed = 0;
  for (let round = 0; round < (harmed > 0 ? 4 : 1) * crowdRounds; round += 1) {
    const failures = await failuresInCrowd(url, related, odd);
    const certain = failures.find(([, reply]) => !mayBeOverload(reply));
    if (certain !== undefined) return [harmTo(...certain)];

    const [first] = failures;
    if (first === undefined || (await failuresInCrowd(url, related, null)).length > 0) continue;
    harmed += 1;
    if (harmed === 3) return [harmTo(...first)];
  }

  // If the crowds fail without the request too, the machine is busy or the harm lasts.
  for (const neighbour of neighbours) {
    const reply = await sendPatiently(url, neighbour);
    if (!isSuccess(reply)) return [harmTo(neighbour, reply)];
  }
  return [];
}

/** A call that no replica can decode looks like an outage, but it lasts although the valid requests succeed. */
async function lastingOutage(url: string, request: Request, first: Reply): Promise<readonly Fault[]> {
  const isOutage = ({ status, text }: Reply): boolean => status === 503 && /no-quorum|request timed out/.test(text);
  let reply = first;
  for (let repeats = 0; repeats < 3 && isOutage(reply); repeats += 1) reply = await send(url, request);
  return isOutage(reply) ? [{ kind: "server error", detail: describe(reply) }] : [];
}

/** @param beside the valid requests that go with it. @param neighbours all valid requests, for a closer look. */
export async function judge(
  url: string,
  route: Route,
  request: Request,
  beside: readonly Request[],
  neighbours: readonly Request[],
): Promise<Verdict> {
  const sending = Promise.all(beside.map(async (one) => [one, await send(url, one)] as const));
  const first = await send(url, request, sending);
  const failures = (await sending).filter(([, one]) => !isSuccess(one));
  // The server may close an idle connection just as the driver uses it again.
  const reply = first.ending === "broken" ? await send(url, request) : first;
  const faults = faultsOf(route, reply);

  const certain = failures.find(([, one]) => !mayBeOverload(one));
  if (certain !== undefined) return { reply, faults: [...faults, harmTo(...certain)] };
  // Consul's agent reports a critical service with 503.
  const isSuspect = failures.length > 0 || (mayBeOverload(reply) && !reply.text.includes('"AggregatedStatus"'));
  if (!isSuspect) return { reply, faults };

  const harms = await harmInCrowds(url, neighbours, request);
  return { reply, faults: [...faults, ...(harms.length > 0 ? harms : await lastingOutage(url, request, reply))] };
}
