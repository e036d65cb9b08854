/** Reads the rules and limits of an API token from a command line. Pure. */
import { faultOfRule, kinds, type Rule, type Verb } from "../../tokens/rules.ts";
import type { Flag } from "../command.ts";
import { UsageError } from "../../program/errors.ts";
import { readChoice, readInteger, readList, type Joins } from "../flags.ts";
import { quoted } from "../quoted.ts";

const namedKinds = ["keys", "locks", "services", "jobs", "decisions", "events", "limits"] as const;

/**
 * True if the flags name at most one kind (such as `--keys`) and one namespace. Only then are repeated `--may` flags
 * joined. With several kinds or namespaces, joining would give every rule the verbs of all.
 */
const isOneRule: Joins = (given) =>
  new Set(given["ns"]).size <= 1 && namedKinds.flatMap((kind) => given[kind] ?? []).length <= 1;

export const settingFlags = {
  ns: { value: "NAME", about: "with --may and a kind such as --keys: the namespace of one rule" },
  may: { value: "VERBS", list: isOneRule, about: "the verbs of that rule, such as read,write" },
  ...(Object.fromEntries(
    namedKinds.map((kind) => [
      kind,
      { value: "PREFIX", about: `that rule is for ${kind} with this prefix, or * for all` },
    ]),
  ) as Record<(typeof namedKinds)[number], { value: string; about: string }>),
  expires: { value: "WHEN", about: "a duration such as 90d, a time such as 2027-06-01T00:00:00Z, or never" },
  addresses: {
    value: "RANGES",
    list: ({ addresses = [] }) => !addresses.includes("any"),
    about: "where it works, such as 203.0.113.0/24,2001:db8::/32, or any",
  },
  rate: { value: "NUMBER", about: "requests per second at each gateway (a running Worker), or none" },
  "max-bytes": { value: "NUMBER", about: "the largest body of a request, or none" },
  issuer: { value: "URL", about: "makes it a trust: JWTs of this issuer can be exchanged for it" },
  audience: {
    value: "TEXT",
    about: "the audience of those JWTs. For exchange on GitHub Actions: the address of Synod",
  },
  claims: { value: "LIST", list: true, about: "what those JWTs must have, such as repository_id=42,ref=refs/tags/*" },
  "jwks-url": { value: "URL", about: "the issuer's keys, if it has no discovery document" },
  "any-owner": { about: "accept JWTs of every owner, such as every repository on GitHub" },
} as const satisfies Record<string, Flag>;

type Values = Readonly<Partial<Record<keyof typeof settingFlags, string>>>;

const units: Readonly<Record<string, number>> = { "": 1, s: 1, m: 60, h: 3600, d: 86_400 };

/** @returns null unless `text` is a duration, such as `90d` or `30`. */
function secondsIn(text: string): number | null {
  const [, digits, unit = ""] = /^(\d{1,9})([smhd]?)$/.exec(text.trim().toLowerCase()) ?? [];
  return digits === undefined ? null : Number(digits) * (units[unit] ?? 1);
}

export function readSeconds(flag: string, text: string | undefined): number | undefined {
  const seconds = text === undefined ? undefined : secondsIn(text);
  if (seconds !== null) return seconds;
  throw new UsageError(`${flag} must be a duration such as 30s, 15m, 12h or 7d, not "${text}"`);
}

function checked(shown: string, rule: Rule): Rule {
  const fault = faultOfRule(rule);
  if (fault === null) return rule;
  throw new UsageError(`the rule ${shown} is wrong: ${fault}`);
}

const verbsIn = (text: string): readonly Verb[] => (readList("the list of verbs", text) ?? []) as readonly Verb[];

/** Parses a rule of the form `NAMESPACE:KIND:VERBS[:NAME]`. A name that ends in `*` is a prefix. */
export function readRule(text: string): Rule {
  const [, ns, kind, verbs, name] = /^([^:]+):([^:]+):([^:]+)(?::(.*))?$/s.exec(text) ?? [];
  const on = readChoice(`the kind in ${text}`, kind, kinds);
  if (ns === undefined || on === undefined || verbs === undefined) {
    throw new UsageError(
      `a rule is NAMESPACE:KIND:VERBS[:NAME], such as 'shop:keys:read,write:orders/*', not "${text}"`,
    );
  }
  const names = name === undefined || name === "*" ? {} : name.endsWith("*") ? { prefix: name.slice(0, -1) } : { name };
  return checked(text, { ns, on, ...names, may: verbsIn(verbs) });
}

/** The inverse of `readRule`. */
export const ruleToText = ({ ns, on, name, prefix, may }: Rule): string =>
  [ns, on, may.join(","), ...(name === undefined ? [] : [name]), ...(prefix === undefined ? [] : [`${prefix}*`])].join(
    ":",
  );

function rulesOfFlags(values: Values): readonly Rule[] {
  const { ns, may } = values;
  const given = namedKinds.filter((kind) => values[kind] !== undefined);
  if (ns === undefined && may === undefined && given.length === 0) return [];
  if (ns === undefined || may === undefined || given.length === 0) {
    const example = `--ns ${quoted(ns ?? "shop")} --may read,write --keys '*'`;
    const rules = ["keys:read,write", "jobs:read,add,work"].map((rule) => quoted(`${ns ?? "shop"}:${rule}`)).join(" ");
    throw new UsageError(
      `--ns, --may and a kind belong together, as in ${example}. For several kinds, give one rule for each, as in ${rules}`,
    );
  }
  return given.map((on) => {
    const prefix = values[on] ?? "";
    return checked(`--${on}`, {
      ns,
      on,
      ...(prefix !== "*" && { prefix: prefix.replace(/\*$/, "") }),
      may: verbsIn(may),
    });
  });
}

function expiryIn(text: string, now: number): number | string | null {
  const seconds = secondsIn(text);
  if (seconds !== null) return now + seconds * 1000;
  if (/^\d{4}-\d\d-\d\d/.test(text)) return text.length === 10 ? `${text}T00:00:00Z` : text;
  if (text === "never") return null;
  throw new UsageError(`--expires must be a duration such as 90d, a time such as 2027-06-01T00:00:00Z, or never`);
}

type Claims = Readonly<Record<string, readonly string[]>>;

/** Parses `--claims`, what a JWT must contain. A claim that is named several times accepts each of its values. */
function claimsIn(text: string): Claims {
  const claims = new Map<string, string[]>();
  for (const pair of readList("--claims", text) ?? []) {
    const [, claim, value] = /^([^=]+)=(.+)$/s.exec(pair) ?? [];
    if (claim === undefined || value === undefined) throw new UsageError(`--claims takes CLAIM=VALUE, not "${pair}"`);
    claims.getOrInsert(claim, []).push(value);
  }
  return Object.fromEntries(claims);
}

/**
 * The claims of a trust after `synod token change`. A claim that vanished would let in more JWTs, such as those of every
 * branch, so the command line must name it.
 * @param given from `--claims`. @param dropText the value of `--drop-claims`. @throws {UsageError}
 */
export function changedClaims(stored: Claims, given: Claims | undefined, dropText: string | undefined): Claims {
  const dropped = readList("--drop-claims", dropText) ?? [];
  const unknown = dropped.find((claim) => !Object.hasOwn(stored, claim));
  if (unknown !== undefined) throw new UsageError(`--drop-claims names ${unknown}, but the token has no such claim`);
  const kept = Object.entries(stored).filter(([claim]) => !dropped.includes(claim));
  if (given === undefined) return Object.fromEntries(kept);

  const both = dropped.find((claim) => Object.hasOwn(given, claim));
  if (both !== undefined) throw new UsageError(`--claims and --drop-claims both name ${both}`);
  const lacking = kept.map(([claim]) => claim).filter((claim) => !Object.hasOwn(given, claim));
  if (lacking.length === 0) return given;
  const names = lacking.join(",");
  throw new UsageError(`--claims lacks ${names}: repeat each claim that stays, or pass --drop-claims ${names}`);
}

const defined = <T extends object>(fields: T): Partial<T> =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Partial<T>;

export interface GivenSettings {
  readonly rules?: readonly Rule[];
  readonly trust?: { readonly claims?: Claims | undefined };
}

/** @returns the fields of `POST /tokens` that the command line gives. @throws {UsageError} */
export function settingsOf(
  ruleTexts: readonly string[],
  values: Values,
  now: number,
  switches: ReadonlySet<string> = new Set(),
): GivenSettings {
  const { expires, addresses, rate, "max-bytes": maxBytes, issuer, audience, claims, "jwks-url": jwksUrl } = values;
  const rules = [...ruleTexts.map(readRule), ...rulesOfFlags(values)];
  const trust = defined({
    issuer,
    audience,
    jwksUrl,
    claims: claims === undefined ? undefined : claimsIn(claims),
    anyOwner: switches.has("any-owner") || undefined,
  });
  const limits = defined({
    expires: expires === undefined ? undefined : expiryIn(expires.trim(), now),
    addresses: addresses === "any" ? [] : readList("--addresses", addresses),
    rate: rate === "none" ? null : readInteger("--rate", rate, 1),
    maxBytes: maxBytes === "none" ? null : readInteger("--max-bytes", maxBytes, 1),
  });
  return { ...limits, ...(rules.length > 0 && { rules }), ...(Object.keys(trust).length > 0 && { trust }) };
}
