/** Says what to write instead of an unknown option. Most are misspelt, or are habits from Redis, Workers KV or BullMQ. */
import { nearestName } from "../../support/text/did-you-mean.ts";
import { invalid } from "../error.ts";

/**
 * `names` are the unknown options, in lower case and separated by spaces. The advice applies to a method that has the
 * option `meant`, or whose name matches it. It continues "Instead of nx,".
 */
type Habit = readonly [names: string, meant: string | RegExp, advice?: string];

const times = "expiration expiresat expireat exat pxat";
const lifetimes = "ex expirationttl expiresin expire expires expiry ttlseconds seconds duration";
/** The methods that may be given what is a setting of the queue. */
const ofJobs = /^(enqueue|work|queue|queue\.(put|update)|.*: a job)$/;
const update = (settings: string): string => `call synod.queue(name).update(${settings})`;

/** The first match counts. */
const habits: readonly Habit[] = [
  ["if nx xx", /^transaction\./, "read the key with transaction.get first, and write only if the result allows it"],
  [
    `ttl lease px ${lifetimes} ${times}`,
    /^decide$/,
    'call put(key, value, { if: "absent", ttl }), because a decision is permanent',
  ],
  ["nx ifnotexists ifabsent", "if", 'pass { if: "absent" }'],
  ["xx ifexists", "if", 'pass { if: "present" }'],
  [
    "revision modrevision cas etag ifmatch onlyif condition",
    "if",
    "pass { if: entry }, with the entry that you have read",
  ],
  [`${times} until`, "expires", "pass expires, in milliseconds since 1970"],
  [lifetimes, "ttl", "pass ttl, in seconds"],
  ["px ttlms", "ttl", "pass ttl, in seconds and not in ms"],
  [times, "ttl", "pass ttl, in seconds from now"],
  ["metadata", /put$/, "store it in the value, with json(value)"],
  ["type", /^get$/, "call text() or json() on the result"],
  ["cachettl", /^(get|list)$/, "call synod.cached(prefix, { maxAge })"],
  ["cachettl ttl", /^cached$/, "pass maxAge, in seconds"],
  ["cachettl", "maxAge", 'pass { consistency: "local", maxAge }'],
  ["limit count cursor", /^list$/, "call pages(prefix, { limit })"],
  ["ns db database", "namespace"],
  ["apikey apitoken password auth authtoken secret", "token"],
  ["jobid id idempotencykey deduplication singletonkey", "key"],
  ["opts options", "data", "put the options beside data, as in { data, key }"],
  ["name", "data", "put it in data, or use one queue for each kind of job"],
  ["retries retry maxattempts maxretries", "attempts", "pass attempts, which also counts the first attempt"],
  ["delayms delayseconds runat", "delay", "pass delay, in seconds from now"],
  ["repeat cron every", "delay", "create a schedule with synod.schedule(name).put(settings)"],
  [
    "removeoncomplete removeonfail",
    ofJobs,
    'pass nothing, because Synod deletes ended jobs by itself. synod.queue(name).clear("done") or clear("dead") does it now',
  ],
  ["limiter", ofJobs, `${update("{ rate: { jobs, per } }")}, with per in seconds`],
  ["lockduration", ofJobs, `${update("{ lease }")}, in seconds`],
  ["defaultjoboptions", ofJobs, update("{ attempts, backoff: { delay } }")],
  ["backoff", /^(enqueue|work|.*: a job)$/, `${update("{ backoff: { delay } }")}, in seconds`],
  ["timeout", /^(enqueue|work|.*: a job)$/, `${update("{ timeout }")}, in seconds`],
  ["attempts", /^work$/, update("{ attempts }")],
  ["type", /: backoff$/, "pass nothing for pauses that double, or factor: 1 for equal pauses"],
  ["pattern", /^schedule\.put$/, "pass cron"],
  ["tz timezone", /^schedule\.put$/, "pass zone"],
  [
    "tag tags nottags meta regions health",
    /^(instances|pick|changes)$/,
    "pass the filter to synod.service(name, options)",
  ],
  ["window windowms duration interval period", "per", "pass per, in seconds"],
  ["max points", "per", "pass limit"],
  ["key", "per", "put it in the name, as in `login/ada`"],
  ["timeout retries retrycount blocking", /^(lock|stand)$/, "pass wait, in seconds"],
  ["timeoutms", "timeout", "pass timeout, in seconds"],
  ["timeout", "timeoutMs"],
  ["timeout timeoutms", "signal", "pass { signal: AbortSignal.timeout(ms) }"],
  ["namespace ns", "signal", "create a client with new Synod(url, { namespace })"],
  ["release", "lease", "pass { lease: lease.id }"],
  ["state", /^queue\.delete$/, "call clear(state)"],
];

function adviceFor(method: string, name: string, known: readonly string[]): string | null {
  const plainName = name.toLowerCase().replaceAll(/[-_]/g, "");
  for (const [names, meant, advice = `pass ${String(meant)}`] of habits) {
    const applies = typeof meant === "string" ? known.includes(meant) : meant.test(method);
    if (applies && names.split(" ").includes(plainName)) return advice;
  }
  const nearest = nearestName(name, known);
  return nearest === null ? null : `pass ${nearest}`;
}

/** BullMQ has `add(name, data, options)`, so the unknown options may be the job's data. */
const formByMethod: Readonly<Record<string, string>> = {
  enqueue: ". A job has no name, so the call is enqueue(queue, data, options)",
  "queue.add": ". A job has no name, so call add([{ data, key }]), or synod.enqueue(queue, data, options) for one job",
};

/** @returns a sentence for each unknown option that has advice, as the end of a message. */
export function adviceForUnknown(method: string, unknown: readonly string[], known: readonly string[]): string {
  const sentences = unknown.map((name) => {
    const advice = adviceFor(method, name, known);
    return advice === null ? "" : `. Instead of ${name}, ${advice}`;
  });
  const mayBeData = sentences.includes("") || unknown.includes("id");
  return sentences.join("") + (mayBeData ? (formByMethod[method] ?? "") : "");
}

/**
 * For settings, which the server validates. Refuses only the fields that have advice, which the server would not give.
 * @throws {SynodError} `invalid-argument`
 */
export function refuseHabits(method: string, settings: object): void {
  const names = Object.entries(settings).flatMap(([name, value]) => (value === undefined ? [] : [name]));
  const advice = adviceForUnknown(method, names, []);
  if (advice !== "") throw invalid(`${method}: a setting is unknown${advice}`);
}
