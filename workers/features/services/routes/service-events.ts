/**
 * `GET /services/{service}/events` and `GET /services/-/events?prefix=`: the current state of services, then their
 * changes, as Server-Sent Events. Each event is the difference between two reads. So a client gets the latest state,
 * not every change in between. The id of an event is the revision of the read.
 */
import * as v from "valibot";
import { revision, type Revision } from "../../../../src/support/brand.ts";
import { Hash } from "../../../../src/support/hash.ts";
import { limits } from "../../../../src/support/limits.ts";
import * as keys from "../../../../src/services/keys.ts";
import type { InstanceView, Lookup, ServiceName } from "../../../../src/services/model.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import { startOf, type EventPosition, type StoreEvent } from "../../../../src/store/engine/history/events.ts";
import { covers, type KeyRange } from "../../../../src/store/shared/transaction.ts";
import { fields, integer, named, revisionField } from "../../../http/bodies/schemas.ts";
import { closingEvents, eventStream, type EventSource, type ServerEvent } from "../../../http/streams/event-stream.ts";
import { invalidQuery, parsedParameter, textParameter } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { read, readRevision } from "../../../replica-client/reads.ts";
import { lookUp } from "../services.ts";
import { wholeService } from "../../../../src/services/lookup.ts";
import { readCodes } from "../../../replica-client/route-parts.ts";
import type { RequestContext } from "../../../context.ts";
import { readEvents } from "../../../replica-client/watching/watching.ts";
import { healthToJson, instanceToJson, locatedJson } from "./service-json.ts";
import { instanceFields, lookupFields, instanceAddressFields } from "./service-schemas.ts";
import { serviceSegment } from "./service-segments.ts";
import { onPrefix } from "../../../../src/tokens/needs.ts";
import { pagesOf } from "../../../replica-client/pages.ts";

/** The services that are followed: one, or all whose names have a prefix. */
type Scope =
  | { readonly type: "service"; readonly service: ServiceName }
  | { readonly type: "prefix"; readonly prefix: string };

export const servicePrefixParameter = parsedParameter(
  textParameter("prefix", "Selects the services whose names begin with this text", limits.gateway.queryCharacters),
  (text) => {
    const prefix = text.toLowerCase();
    if (keys.isServicePrefix(prefix)) return prefix;
    throw invalidQuery("prefix must be the beginning of a service name");
  },
);

const changeSchema = named(
  "InstanceEvent",
  fields({ service: v.string(), ...instanceFields, revision: revisionField }),
);
const responses = {
  200: {
    about: "A stream that begins with the current instances, and continues with their changes",
    resumes: true,
    events: {
      state: named("ServiceState", fields(lookupFields)),
      ready: fields({ services: integer, revision: revisionField }),
      registered: changeSchema,
      changed: changeSchema,
      health: changeSchema,
      suspect: changeSchema,
      deregistered: fields({ ...instanceAddressFields, node: v.optional(v.string()), revision: revisionField }),
      progress: fields({ revision: revisionField }),
      ...closingEvents,
    },
  },
} as const;
const codes = [...readCodes, "result-too-large", "too-many-watches"] as const;

const allRoute = route(
  {
    id: "watchServices",
    method: "GET",
    // No service can be named `-`.
    path: "/services/-/events",
    about: "watch all services, or those with a prefix, as Server-Sent Events",
    permission: needs("query", "services:read"),
    parameters: [servicePrefixParameter],
    responses,
    problems: codes,
    example: {
      url: "/services/-/events?prefix=w",
      status: 200,
      response: 'id: 1\nevent: ready\ndata: {"services":0,"revision":1}\n\n',
    },
  },
  ({ query }) => [onPrefix("services:read", query.get(servicePrefixParameter) ?? "")],
);

const oneRoute = route({
  id: "watchService",
  method: "GET",
  path: "/services/{service}/events",
  segments: { service: serviceSegment },
  about: "watch one service, as Server-Sent Events",
  permission: needs("path", "services:read"),
  responses,
  problems: codes,
  example: {
    url: "/services/web/events",
    status: 200,
    response: 'event: state\ndata: {"service":"web","instances":[],"index":1,"revision":1}\n\n',
  },
});

export const eventsServed: readonly Served[] = [served(allRoute, streamOfServices), served(oneRoute, streamOfService)];

async function streamOfService(call: Call<typeof oneRoute>): Responds<typeof oneRoute> {
  return stream(call, { type: "service", service: call.params.service });
}

async function streamOfServices(call: Call<typeof allRoute>): Responds<typeof allRoute> {
  const prefix = call.query.get(servicePrefixParameter) ?? "";
  return stream(call, { type: "prefix", prefix });
}

async function stream({ request, context }: Call, scope: Scope): Promise<Response> {
  return eventStream(context, request.signal, serviceEvents(context, scope, seenIn(request.headers)));
}

/** @returns the revision of the last read that the client has received completely, or null. */
function seenIn(headers: Headers): Revision | null {
  const last = headers.get("last-event-id");
  if (last === null || last === "") return null;
  if (/^[1-9][0-9]{0,15}$/.test(last) && Number.isSafeInteger(Number(last))) return revision(Number(last));
  throw new Problem("invalid-header", "Last-Event-ID must be the id of an event of this stream, unchanged");
}

/** The state of an instance as it was last sent to the client. It has only hashes, as each stream keeps its own. */
interface SentInstance {
  readonly location: string;
  readonly health: string;
  readonly suspect: boolean;
}

type SentInstances = ReadonlyMap<string, SentInstance>;

interface Change {
  readonly event: "registered" | "changed" | "suspect" | "health";
  readonly view: InstanceView;
}

interface ServiceSnapshot {
  readonly service: ServiceName;
  readonly instances: SentInstances;
  /** The instances that differ from what the client has. */
  readonly changes: readonly Change[];
  readonly index: Revision;
  readonly revision: Revision;
  readonly ranges: readonly KeyRange[];
}

const nameOf = ({ node, instance }: InstanceView): string => `${node}\0${instance}`;

/** Keeps only the changes of each page, because all streams of a service read it at the same time (SPEC L45). */
async function lookAt(
  context: RequestContext,
  service: ServiceName,
  consistency: Consistency,
  before: SentInstances,
): Promise<ServiceSnapshot> {
  const instances = new Map<string, SentInstance>();
  const changes: Change[] = [];
  const readPage = async (level: Consistency, after: Lookup["after"]) => {
    const { result, revision: at } = await lookUp(context, level, { ...wholeService(service), after });
    for (const view of result.instances) {
      const [name, now] = [nameOf(view), sentFormOf(view)];
      const event = eventFor(before.get(name), now);
      instances.set(name, now);
      if (event !== null) changes.push({ event, view });
    }
    const next = result.more ? (result.instances.at(-1) ?? null) : null;
    return { next, index: result.index, revision: at, ranges: result.ranges };
  };
  let page = await readPage(consistency, null);
  // Later pages may show a newer state than the first. Changes between the pages are sent later, as events.
  while (page.next !== null) page = await readPage({ type: "session", atLeast: page.revision }, page.next);
  return { service, instances, changes, index: page.index, revision: page.revision, ranges: page.ranges };
}

async function servicesIn(
  context: RequestContext,
  scope: Scope,
  consistency: Consistency,
): Promise<readonly ServiceName[]> {
  if (scope.type === "service") return [scope.service];
  const names: ServiceName[] = [];
  const query = { type: "services", limit: limits.requests.pageKeys, prefix: scope.prefix } as const;
  const pages = pagesOf(
    async (after: ServiceName | null) => read(context, consistency, { ...query, after }, "services"),
    ({ result }) => (result.more ? (result.services.at(-1)?.name ?? null) : null),
  );
  for await (const { result } of pages) names.push(...result.services.map(({ name }) => name));
  return names;
}

class Follower {
  readonly #context: RequestContext;
  readonly #scope: Scope;
  /** The last sent state of each service, by instance. */
  readonly #sentInstances = new Map<ServiceName, SentInstances>();
  readonly #ranges = new Map<ServiceName, readonly KeyRange[]>();
  #instances = 0;
  /** The first change that the client has not received. */
  #from: EventPosition = startOf(1);

  constructor(context: RequestContext, scope: Scope) {
    this.#context = context;
    this.#scope = scope;
  }

  /** The whole current state, with one event for each service. */
  async begin(seen: Revision | null): Promise<readonly ServerEvent[]> {
    // This read only gets the starting revision. Every later change is sent as an event.
    const { revision: at } = await readRevision(this.#context, { type: "linearizable" });
    const session = { type: "session", atLeast: at } as const;
    const looks: ServiceSnapshot[] = [];
    for (const service of await servicesIn(this.#context, this.#scope, session)) {
      const look = await lookAt(this.#context, service, session, new Map());
      this.#remember(look);
      looks.push(look);
    }
    const missed = seen === null || seen > at ? looks : looks.filter(({ index }) => index > seen);
    // A removed service has no `state` event. So after any change since `seen`, the states of all services are sent.
    const toSend = missed.length > 0 || (await this.#wentSince(seen)) ? looks : [];
    const states = toSend.map((look): ServerEvent => ({ event: "state", data: stateOf(look) }));
    const ready = { event: "ready", id: String(at), data: { services: looks.length, revision: at } };
    this.#from = startOf(at + 1);
    return [...states, ready];
  }

  /** Waits for changes, and returns them as events. */
  async next(): Promise<readonly ServerEvent[]> {
    const answer = await readEvents(this.#context, this.#followed(), this.#from, limits.watches.watchProgressMs);
    this.#from = answer.next;
    // The id is the last revision whose changes the client has received, even if that revision had none.
    const last = answer.next.revision - 1;
    const events = answer.events.length === 0 ? [] : await this.#look(answer.events, answer.revision);
    // Only the final event has an id, so a client that is disconnected before it gets the changes again.
    return [...events, { event: "progress", id: String(Math.max(1, last)), data: { revision: last } }];
  }

  async #wentSince(seen: Revision | null): Promise<boolean> {
    if (seen === null) return false;
    const query = { type: "last-changes", ranges: [this.#range] } as const;
    const { result } = await read(this.#context, { type: "linearizable" }, query, "last-changes");
    return result.revisions.some((one) => one > seen);
  }

  get #range(): KeyRange {
    return this.#scope.type === "prefix"
      ? keys.servicesRange(this.#scope.prefix)
      : keys.serviceRange(this.#scope.service);
  }

  /** The keys to watch: those of the services, and the other keys that their last lookups depend on (SPEC S5). */
  #followed() {
    const range = this.#range;
    const nodes = this.#scope.type === "prefix" ? [keys.allNodes, keys.allNodeChecks, keys.allNodeStates] : [];
    const isWatched = ({ key }: KeyRange): boolean => [range, ...nodes].some((one) => covers(one, key));
    const others = [...this.#ranges.values()].flat().filter((one) => !isWatched(one));
    const distinct = [...new Map(others.map((one) => [one.key, one])).values()];
    const also =
      distinct.length > limits.services.lookupRanges ? [...nodes, keys.allServices] : [...nodes, ...distinct];
    const kinds = { puts: true, deletes: true, previous: false };
    return { range, ...(also.length === 0 ? {} : { also }), ...kinds };
  }

  /** Reads the services that `changes` affect again, and returns the differences as events. */
  async #look(changes: readonly StoreEvent[], atLeast: Revision): Promise<readonly ServerEvent[]> {
    const touched = this.#touchedBy(changes);
    const events: ServerEvent[] = [];
    for (const service of touched) {
      const before = this.#sentInstances.get(service) ?? new Map<string, SentInstance>();
      const look = await lookAt(this.#context, service, { type: "session", atLeast }, before);
      events.push(...changesIn(before, look));
      this.#remember(look);
    }
    return events;
  }

  /** The services whose own keys have changed, and those whose last lookup depends on a changed key. */
  #touchedBy(changes: readonly StoreEvent[]): readonly ServiceName[] {
    const changed = changes.map(({ entry }) => entry.key);
    const own = changed.map((key) => keys.serviceKeyOf(key)?.ref.service ?? null).filter((one) => one !== null);
    const depending = [...this.#ranges].filter(([, ranges]) =>
      ranges.some((range) => changed.some((key) => covers(range, key))),
    );
    return [...new Set([...own.filter((one) => this.#isFollowed(one)), ...depending.map(([service]) => service)])];
  }

  #isFollowed(service: ServiceName): boolean {
    return this.#scope.type === "prefix" ? service.startsWith(this.#scope.prefix) : service === this.#scope.service;
  }

  #remember({ service, instances, ranges }: ServiceSnapshot): void {
    this.#instances += instances.size - (this.#sentInstances.get(service)?.size ?? 0);
    if (this.#instances > limits.services.instancesPerService) {
      throw new Problem(
        "result-too-large",
        `one stream can follow at most ${limits.services.instancesPerService} instances`,
      );
    }
    if (instances.size === 0 && this.#scope.type === "prefix") {
      this.#sentInstances.delete(service);
      this.#ranges.delete(service);
      return;
    }
    this.#sentInstances.set(service, instances);
    this.#ranges.set(service, ranges);
  }
}

function hashOf(value: unknown): string {
  const hash = new Hash();
  hash.add(JSON.stringify(value));
  return hash.hex();
}

function sentFormOf(view: InstanceView): SentInstance {
  const { status, checks, nodeChecks, suspect } = healthToJson(view);
  const location = hashOf([locatedJson(view), view.createRevision]);
  return { location, health: hashOf([status, checks, nodeChecks]), suspect };
}

function eventFor(old: SentInstance | undefined, now: SentInstance): Change["event"] | null {
  if (old === undefined) return "registered";
  if (old.location !== now.location) return "changed";
  if (old.suspect !== now.suspect) return "suspect";
  return old.health === now.health ? null : "health";
}

/** @param snapshot of a stream's first read, in which every instance is a change. */
const stateOf = ({ service, changes, index, revision: at }: ServiceSnapshot) => ({
  service,
  instances: changes.map(({ view }) => instanceToJson(view)),
  index,
  revision: at,
});

function changesIn(
  before: SentInstances,
  { service, instances, changes, revision: at }: ServiceSnapshot,
): ServerEvent[] {
  const events = changes.map(({ event, view }): ServerEvent => ({
    event,
    data: { service, ...instanceToJson(view), revision: at },
  }));
  for (const name of before.keys()) {
    if (instances.has(name)) continue;
    const [node = "", instance = ""] = name.split("\0");
    const where = node === keys.agentNode ? {} : { node };
    events.push({ event: "deregistered", data: { service, instance, ...where, revision: at } });
  }
  return events;
}

/** Keeps no step in a variable, where it would stay in memory while the stream waits. */
async function* serviceEvents(context: RequestContext, scope: Scope, seen: Revision | null): EventSource {
  const follower = new Follower(context, scope);
  yield follower.begin(seen);
  for (;;) yield follower.next();
}
