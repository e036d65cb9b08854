/**
 * Parses JSON strictly: limited depth, and no member twice. `JSON.parse` keeps the last of two equal members and drops
 * the first, which may be the one that the client meant. Pure.
 */
import { limits } from "../../src/support/limits.ts";
import { parseJson } from "../../src/store/json-shape.ts";
import { whyNotJson } from "./json-faults.ts";

export type StrictJson =
  { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly reason: string };

const refused = (reason: string): StrictJson => ({ ok: false, reason });

/** The relevant tokens of valid JSON: strings, brackets, and the colon after a member's name. */
const tokens = /"(?:[^"\\]|\\.)*"|[{}[\]:]/g;

/** The depth of a batch of plain operations. */
const plainDepth = 5;

function isFlat(value: unknown, depth: number): boolean {
  if (typeof value !== "object" || value === null) return true;
  if (depth === 0) return false;
  for (const member of Object.values(value)) if (!isFlat(member, depth - 1)) return false;
  return true;
}

export function strictJson(text: string): StrictJson {
  const value = parseJson(text);
  if (value === undefined) return refused(whyNotJson(text));
  // Most programs write the same text as `JSON.stringify`. If the texts are equal, no member was dropped.
  if (isFlat(value, plainDepth) && JSON.stringify(value) === text) return { ok: true, value };
  /** The member names of each open object. Null for a list. */
  const open: (Set<unknown> | null)[] = [];
  let last = "";
  for (const [token] of text.matchAll(tokens)) {
    if (token === "{" || token === "[") {
      if (open.length === limits.jsonDepth) return refused(`the body nests deeper than ${limits.jsonDepth}`);
      open.push(token === "{" ? new Set() : null);
    } else if (token === "}" || token === "]") open.pop();
    else if (token === ":") {
      const names = open.at(-1);
      // The same name may be written with different escapes.
      const name = last.includes("\\") ? parseJson(last) : last.slice(1, -1);
      if (names?.has(name) === true) return refused(`the member ${JSON.stringify(name).slice(0, 80)} appears twice`);
      names?.add(name);
    }
    last = token;
  }
  return { ok: true, value };
}

/** @param text valid JSON. @returns its first integer that JavaScript would round, or null. */
export function roundedNumberIn(text: string): string | null {
  if (!/[0-9]{16}/.test(text)) return null;
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"|[0-9][0-9.eE+-]*/g)) {
    if (!/^[0-9]{16,}$/.test(token)) continue;
    if (!Number.isFinite(Number(token)) || BigInt(token) !== BigInt(Number(token))) return token;
  }
  return null;
}
