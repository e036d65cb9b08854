/**
 * Reads the elections and services that a scrape names. Upholds G73.
 *
 * An election whose last candidate has died leaves nothing in the store, and neither does a service whose last instance
 * has expired. So no list can tell them from those that have ended on purpose, and the scrape must say which ones it
 * expects. All reads travel in one call. They are local, so they need no majority and write no rows.
 */
import type { Query as StoreQuery, QueryResult, ReadRequest } from "../../../../src/replica/messages.ts";
import { wholeService } from "../../../../src/services/lookup.ts";
import type { ServiceName } from "../../../../src/services/model.ts";
import { allOf, rangeStart } from "../../../../src/store/engine/keys/ranges.ts";
import { fencingTokenOf } from "../../../../src/store/locks/wait-list.ts";
import { electionPrefix } from "../../../../src/store/shared/key-space.ts";
import { prefixRange } from "../../../../src/store/shared/transaction.ts";
import { utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { onName, type Need } from "../../../../src/tokens/needs.ts";
import type { RequestContext } from "../../../context.ts";
import { isLockName } from "../../../http/guards.ts";
import { serviceNamed } from "../../../http/routing/names.ts";
import {
  invalidQuery,
  parsedParameter,
  repeatable,
  textParameter,
  type Parameter,
} from "../../../http/routing/parameters.ts";
import type { Query } from "../../../http/routing/query.ts";
import { askBatch, type Part } from "../../../replica-client/batches.ts";
import type { StatusJson } from "../../status/routes/schema.ts";
import { readAtNewest } from "./newest-replica.ts";

export interface Names {
  readonly elections: readonly string[];
  readonly services: readonly ServiceName[];
}

interface ScrapedElection {
  readonly name: string;
  /** The leader is one of them. */
  readonly candidates: number;
  /** Null without a leader. */
  readonly fencingToken: number | null;
}

interface ScrapedService {
  readonly name: ServiceName;
  readonly hasHealthyInstance: boolean;
}

/** A name whose read has failed is left out, so that it does not look dead. */
export interface ScrapedNames {
  readonly elections: readonly ScrapedElection[];
  readonly services: readonly ScrapedService[];
  readonly isComplete: boolean;
}

const nameParameter = <Name>(kind: string, about: string, parse: (text: string) => Name): Parameter<Name> => ({
  ...repeatable(parsedParameter(textParameter(kind, about, limits.store.lockNameBytes), parse)),
  queryCharacters: limits.requests.metricsQueryCharacters,
});

function electionNamed(text: string): string {
  if (isLockName(utf8(text))) return text;
  throw invalidQuery(`an election's name has 1 to ${limits.store.lockNameBytes} bytes, none of them zero`);
}

const electionParameter = nameParameter(
  "election",
  "An election that should have a leader. It gets series even if it has no candidate. Repeat the parameter for each election",
  electionNamed,
);
const serviceParameter = nameParameter(
  "service",
  "A service that should have a healthy instance. It gets a series even if it has no instance. Repeat the parameter for each service",
  serviceNamed,
);

export const nameParameters = [electionParameter, serviceParameter];

/**
 * Drops repeated names, because a series may appear only once.
 * @throws {Problem} if the names are too many. A cut would leave some of them without alerts.
 */
export function namesIn(query: Query): Names {
  const elections = [...new Set(query.all(electionParameter))];
  const services = [...new Set(query.all(serviceParameter))];
  const most = limits.requests.metricsNames;
  if (elections.length + services.length <= most) return { elections, services };
  throw invalidQuery(`a scrape may name at most ${most} elections and services together: add a second scrape job`);
}

export const needsOfNames = ({ elections, services }: Names): readonly Need[] => [
  ...elections.map((name) => onName("locks:read", name)),
  ...services.map((name) => onName("services:read", name)),
];

/** @returns null if the scrape names nothing. */
export async function scrapeNames(
  context: RequestContext,
  status: StatusJson,
  names: Names,
): Promise<ScrapedNames | null> {
  if (names.elections.length + names.services.length === 0) return null;

  const allDead = {
    elections: names.elections.map((name) => ({ name, candidates: 0, fencingToken: null })),
    services: names.services.map((name) => ({ name, hasHealthyInstance: false })),
    isComplete: true,
  };
  const found = await readAtNewest<ScrapedNames>(context, status, allDead, async (newest) => readNames(newest, names));
  return found ?? { elections: [], services: [], isComplete: false };
}

async function readNames(context: RequestContext, names: Names): Promise<ScrapedNames> {
  const queries = [...names.elections.map(firstCandidate), ...names.services.map(firstHealthyInstance)];
  const results = (await askBatch(context, queries.map(localRead))).map(resultOf);

  const elections = names.elections.flatMap((name, at): readonly ScrapedElection[] => {
    const result = results[at];
    if (result?.type !== "range") return [];
    const [leader] = result.range.entries;
    const fencingToken = leader === undefined ? null : fencingTokenOf(electionPrefix(utf8(name)), leader.key);
    return [{ name, candidates: result.range.count, fencingToken }];
  });
  const services = names.services.flatMap((name, at): readonly ScrapedService[] => {
    const result = results[names.elections.length + at];
    return result?.type === "instances" ? [{ name, hasHealthyInstance: result.instances.length > 0 }] : [];
  });
  return { elections, services, isComplete: elections.length + services.length === queries.length };
}

const firstCandidate = (name: string): StoreQuery => ({
  type: "range",
  range: { ...allOf(prefixRange(electionPrefix(utf8(name)))), limit: 1, keysOnly: true },
  place: rangeStart,
});

/** The query `services` could count the instances, but each one passes over the keys of all services. */
const firstHealthyInstance = (name: ServiceName): StoreQuery => ({
  type: "instances",
  lookup: { ...wholeService(name), health: "healthy", limit: 1 },
});

const localRead = (query: StoreQuery): ReadRequest => ({
  type: "read",
  consistency: { type: "local", maxAgeMs: null },
  query,
});

const resultOf = (part: Part): QueryResult | null =>
  part.type === "answer" && part.reply.type === "result" ? part.reply.result : null;
