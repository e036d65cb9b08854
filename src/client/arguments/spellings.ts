/** Says what to write instead of an unknown option. Most are misspelt, or are habits from Redis, Workers KV or BullMQ. */
import { nearestName } from "../../support/text/did-you-mean.ts";

/**
 * `names` are the unknown options, in lower case and separated by spaces. The advice applies to a method that has the
 * option `meant`, or whose name matches it. It continues "Instead of nx,".
 */
type Habit = readonly [names: string, meant: string | RegExp, advice?: string];

const times = "expiration expiresat expireat exat pxat";
const lifetimes = "ex expirationttl expiresin expire expires expiry ttlseconds seconds duration";
const ofQueue = "backoff removeoncomplete removeonfail limiter lockduration defaultjoboptions";
const queueSettings = "give the queue its settings with synod.queue(name).update(settings)";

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
  [lifetimes, "ttl", "pass ttl, in seconds"],
  ["px ttlms", "ttl", "pass ttl, in seconds and not in ms"],
  [times, "ttl", "pass ttl, in seconds from now"],
  ["metadata", /put$/, "store it in the value, with json(value)"],
  ["type", /^get$/, "call text() or json() on the result"],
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
  [`${ofQueue} timeout`, "delay", queueSettings],
  [`${ofQueue} timeout attempts`, /^work$/, queueSettings],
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

/** @returns a sentence for each unknown option that has advice, as the end of a message. */
export const adviceForUnknown = (method: string, unknown: readonly string[], known: readonly string[]): string =>
  unknown
    .map((name) => {
      const advice = adviceFor(method, name, known);
      return advice === null ? "" : `. Instead of ${name}, ${advice}`;
    })
    .join("");
