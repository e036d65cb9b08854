/**
 * Compares an answer with the recorded one. Members, headers and methods may be added. What was recorded must still be
 * there, with its type, and with its value where one was recorded.
 */
import { isList, isObject, type Json } from "./json.ts";
import { startMark, typeOf } from "./patterns.ts";

export interface Difference {
  /** Where, as `status` or `body.results.0.status`. */
  readonly at: string;
  readonly released: Json;
  /** Undefined: the member is gone. */
  readonly now: Json | undefined;
}

/** Headers whose items may be added to, and come in any order. */
const lists: ReadonlySet<string> = new Set(["headers.allow", "headers.vary"]);

export function differences(released: Json, now: Json | undefined, at = ""): readonly Difference[] {
  if (now === undefined) return [{ at, released, now }];
  if (lists.has(at)) return itemsIn(released).every((one) => itemsIn(now).includes(one)) ? [] : [{ at, released, now }];
  // Streams have gained this directive, without which a proxy may compress them and hold their events back.
  if (at === "headers.cache-control" && released === "no-store" && now === "no-store, no-transform") return [];
  if (isObject(released) && isObject(now)) {
    return Object.entries(released).flatMap(([name, value]) => differences(value, now[name], below(at, name)));
  }
  if (isList(released) && isList(now) && released.length === now.length) {
    return released.flatMap((value, index) => differences(value, now[index], below(at, String(index))));
  }
  return fits(released, now) ? [] : [{ at, released, now }];
}

const below = (at: string, name: string): string => (at === "" ? name : `${at}.${name}`);

const itemsIn = (value: Json): readonly string[] => (typeof value === "string" ? value.split(/, */) : []);

function fits(released: Json, now: Json): boolean {
  if (typeof released !== "string" || !released.startsWith("~")) return released === now;
  if (released.startsWith(startMark))
    return typeof now === "string" && now.startsWith(released.slice(startMark.length));
  if (released === "~any") return true;
  const type = typeOf(now);
  return type === released || (released === "~string" && type === "~digits");
}
