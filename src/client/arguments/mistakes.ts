/** Recognises common mistakes in arguments, so that an error or a warning can name the remedy. */
import { warnOnce } from "../errors/warning.ts";

const durations = ["ttl", "wait", "delay", "timeout", "per", "lockTtl"];

const isPromise = (value: unknown): boolean => value instanceof Promise;

/**
 * The remedy for a refused argument, as the end of a message, or "".
 * @param what names the argument, such as "the value" or "lock: ttl".
 */
export function remedyFor(what: string, value: unknown): string {
  const remedy = findRemedy(what, value);
  return remedy === null ? "" : `: ${remedy}`;
}

function findRemedy(what: string, value: unknown): string | null {
  const fields = Object(value) as object;
  if (isPromise(value)) return "add the missing await";
  if (what === "the value") {
    if (value === undefined || value === null) return "to remove a key, call delete";
    if ("keyBytes" in fields) return "pass entry.bytes";
    if (value instanceof ArrayBuffer) return "pass new Uint8Array(buffer)";
    return "pass json(value), and read it with entry.json()";
  }
  if (what === "the key" && typeof value === "number") return "pass String(key)";
  if (what === "the key" && value === undefined) return "check where the key comes from, such as an unset variable";
  if (/^the (job|run|lease)$/.test(what) && "id" in fields) return "pass its id";
  if (what === "batch: the operations") return "pass a list such as [op.put(key, value), op.get(key)]";
  if (/: (port|concurrency|attempts|priority|limit)$/.test(what) && typeof value === "string")
    return "pass Number(text)";
  if (what.endsWith("'s name") && fields === value) return "the name is the first argument";
  if (what === "the prefix" && value === undefined) return 'pass "" for all keys';
  if (what === "Synod: the options") return "call new Synod(url, { token })";
  if (/^(lock|stand|lease): the options$/.test(what) && typeof value === "function")
    return "it takes no callback, so do the work after the call, and then call release()";
  if (what.endsWith(": lease") && "id" in fields) return "pass lease.id";
  if (what.endsWith(": signal") && "signal" in fields) return "pass controller.signal";
  if (what.endsWith(": if") && typeof value === "number") return `pass { if: { revision: ${value} } }`;
  if (!durations.some((name) => what.endsWith(`: ${name}`)) || value === undefined) return null;
  return value instanceof Date ? "pass the seconds from now" : "pass a whole number of seconds";
}

/** Warns of a duration such as 30000. Few people mean 8 h 20 min by that, but they may, so it is not refused. */
export function warnOfMilliseconds(method: string, name: string, value: number): void {
  // A period may last months, but is then a number of days.
  const isOdd = value <= 600_000 ? value % 3600 !== 0 : name === "per" && value % 86_400 !== 0;
  const isRound = value > 0 && value % 1000 === 0 && isOdd;
  if (isRound && durations.includes(name))
    warnOnce(
      `${method}: ${name} is in seconds, so ${value} is ${Math.round(value / 60)} min: did you mean ${value / 1000}?`,
    );
}

/** Warns of a value that JSON silently turns into `{}`. */
export function warnOfLostContent(value: unknown): void {
  if (isPromise(value)) warnOnce("a Promise is written as {} in JSON: add the missing await");
  else if (value instanceof Map) warnOnce("a Map is written as {} in JSON: pass Object.fromEntries(map)");
  else if (value instanceof Set) warnOnce("a Set is written as {} in JSON: pass [...set]");
}
