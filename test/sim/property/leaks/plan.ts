/** What a seed does: the rules of its token, and the routes that it prefers. */
import type { Rule } from "../../../../src/tokens/rules.ts";
import { RandomStream } from "../../../support/random-stream.ts";
import { Grants, randomRules, type Subject } from "./grants.ts";

export interface Plan {
  readonly subject: Subject;
  readonly grants: Grants;
  /** Selects among the routes of the subject. */
  readonly routes: RegExp;
  readonly requests: number;
  /** Root resets the keys before every third request, because only the first write of a key can test a guess. */
  readonly resetsKeys?: boolean;
  /** The token sends only `monitorRequests`, and the deployments also differ in the backups of another tenant. */
  readonly monitors?: boolean;
}

/** Subjects with many routes get more seeds. */
const turns: readonly Subject[] = [
  ...(["keys", "jobs", "services", "locks", "keys", "jobs", "services", "events"] as const),
  ...(["keys", "jobs", "services", "locks", "keys", "jobs", "services", "decisions"] as const),
  "limits",
];

/**
 * Among all routes, deletions soon remove root's data, and a leak that needs two requests is rare. So these tokens have one
 * rule, and use only the routes that write and read back, or only those that read.
 */
const specialists: readonly (readonly [Subject, Rule["may"], RegExp, "all names"?])[] = [
  ["keys", ["write"], /put|PUT \/v1\/(kv|txn)|txn|transact|batch|proclaim/],
  ["jobs", ["add", "manage"], /^(set|start|resume|retry|add|update)/],
  ["services", ["read", "write"], /\/register$|^GET \/v1\/(catalog|health)|^lookUp|^resolve/],
  ["locks", ["write"], /^(take|renew|campaign|proclaim)/],
  ["decisions", ["read", "write"], /./],
  ["keys", ["write"], /^(transact|batch)$/],
  ["limits", ["write"], /./],
  ["limits", ["read", "reset"], /./],
  // These routes seldom succeed with a rule for a prefix. An instance in maintenance has no health of 200.
  ["services", ["read", "write"], /^listServices|agent\/(service\/register|health\/service\/name)/, "all names"],
  ["services", ["read", "write"], /^listServices|agent\/(service\/register|maintenance)/, "all names"],
  ["services", ["read", "write"], /^listServices|agent\/(service\/register|health\/service\/id)/, "all names"],
  // Reads have many parameters, and each needs a request that is allowed.
  ["keys", ["read"], /^(getKey|listKeys|listFlags|watch|transact|batch)$/],
  ["jobs", ["read"], /^(get|list)/],
  ["services", ["read"], /^(get|list|lookUp|resolve$)/],
];

/** The last seeds of each round are those of the specialists, and then that of a monitor. */
export const seedsPerRound = 2 * turns.length + specialists.length + 1;

/** From this seed on, a round still has random rules for each subject. */
export const firstSeedOfGate = turns.length + turns.indexOf("events");

export function planOf(seed: number): Plan {
  if (seed % seedsPerRound === 0) {
    const grants = new Grants([{ ns: "n*", on: "store", may: ["read"] }]);
    return { subject: "keys", grants, routes: /./, requests: 10, monitors: true };
  }
  const random = new RandomStream(-seed);
  const specialist = specialists[((seed - 1) % seedsPerRound) - 2 * turns.length];
  if (specialist === undefined) {
    const subject = turns[seed % turns.length] ?? "keys";
    return { subject, grants: new Grants(randomRules(random, subject)), routes: /./, requests: 150 };
  }
  const [subject, may, routes, scope] = specialist;
  const grants = new Grants([
    { ns: "n", on: subject, may, ...(scope === undefined && { prefix: random.pick(["a", "b"]) }) },
  ]);
  return { subject, grants, routes, requests: 100, resetsKeys: subject === "keys" };
}
