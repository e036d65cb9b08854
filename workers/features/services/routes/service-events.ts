/**
 * `GET /services/{service}/events` and `GET /services/events?prefix=`: the current state of services, then their
 * changes, as Server-Sent Events. Each event is the difference between two reads. So a client gets the latest state,
 * not every change in between. The id of an event is the revision of the read.
 */
import * as v from "valibot";
import { revision, type Revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import * as keys from "../../../../src/services/keys.ts";
import type { InstanceView, ServiceName } from "../../../../src/services/model.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import { startOf, type EventPosition, type StoreEvent } from "../../../../src/store/engine/history/events.ts";
import { covers, type KeyRange } from "../../../../src/store/shared/transaction.ts";
import { fields, integer, named, revisionField } from "../../../http/bodies/schemas.ts";
import { closingEvents, eventStream, type EventSource, type ServerEvent } from "../../../http/streams/event-stream.ts";
import { invalidQuery, parsedParameter, textParameter } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { read } from "../../../replica-client/reads.ts";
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
    path: "/services/events",
    about: "watch all services, or those with a prefix, as Server-Sent Events",
    permission: needs("query", "services:read"),
    parameters: [servicePrefixParameter],
    responses,
    problems: codes,
    example: {
      url: "/services/events?prefix=w",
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

/** The state of an instance as it was last sent to the client. */
interface SentInstance {
  readonly location: string;
  readonly health: string;
  readonly suspect: boolean;
}

interface ServiceSnapshot {
  readonly service: ServiceName;
  readonly instances: ReadonlyMap<string, InstanceView>;
  readonly index: Revision;
  readonly revision: Revision;
  readonly ranges: readonly KeyRange[];
}

const nameOf = ({ node, instance }: InstanceView): string => `${node}\0${instance}`;

async function lookAt(
  context: RequestContext,
  service: ServiceName,
  consistency: Consistency,
): Promise<ServiceSnapshot> {
  const instances = new Map<string, InstanceView>();
  let after: ReturnType<typeof wholeService>["after"] = null;
  for (let level = consistency; ;) {
    const { result, revision: at } = await lookUp(context, level, { ...wholeService(service), after });
    for (const one of result.instances) instances.set(nameOf(one), one);
    after = result.instances.at(-1) ?? null;
    const look = { service, instances, index: result.index, revision: at, ranges: result.ranges };
    if (!result.more || after === null) return look;
    // Later pages may show a newer state than the first. Changes between the pages are sent later, as events.
    level = { type: "session", atLeast: at };
  }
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
  readonly #sentInstances = new Map<ServiceName, ReadonlyMap<string, SentInstance>>();
  readonly #ranges = new Map<ServiceName, readonly KeyRange[]>();
  #instances = 0;

  constructor(context: RequestContext, scope: Scope) {
    this.#context = context;
    this.#scope = scope;
  }

  /** The whole current state, with one event for each service. */
  async begin(
    seen: Revision | null,
  ): Promise<{ readonly events: readonly ServerEvent[]; readonly from: EventPosition }> {
    const linearizable = { type: "linearizable" } as const;
    // This read only gets the starting revision. Every later change is sent as an event.
    const query = { type: "services", after: null, limit: 1, prefix: this.#prefix } as const;
    const { revision: at } = await read(this.#context, linearizable, query, "services");
    const session = { type: "session", atLeast: at } as const;
    const looks: ServiceSnapshot[] = [];
    for (const service of await servicesIn(this.#context, this.#scope, session)) {
      const look = await lookAt(this.#context, service, session);
      this.#remember(look);
      looks.push(look);
    }
    const missed = seen === null || seen > at ? looks : looks.filter(({ index }) => index > seen);
    // A removed service has no `state` event. So after any change since `seen`, the states of all services are sent.
    const toSend = missed.length > 0 || (await this.#wentSince(seen)) ? looks : [];
    const states = toSend.map((look): ServerEvent => ({ event: "state", data: stateOf(look) }));
    const ready = { event: "ready", id: String(at), data: { services: looks.length, revision: at } };
    return { events: [...states, ready], from: startOf(at + 1) };
  }

  async #wentSince(seen: Revision | null): Promise<boolean> {
    if (seen === null) return false;
    const query = { type: "last-changes", ranges: [this.#range] } as const;
    const { result } = await read(this.#context, { type: "linearizable" }, query, "last-changes");
    return result.revisions.some((one) => one > seen);
  }

  get #prefix(): string {
    return this.#scope.type === "prefix" ? this.#scope.prefix : this.#scope.service;
  }

  get #range(): KeyRange {
    return this.#scope.type === "prefix"
      ? keys.servicesRange(this.#scope.prefix)
      : keys.serviceRange(this.#scope.service);
  }

  /** The keys to watch: those of the services, and the other keys that their last lookups depend on (SPEC S5). */
  followed() {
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
  async look(changes: readonly StoreEvent[], atLeast: Revision): Promise<readonly ServerEvent[]> {
    const touched = this.#touchedBy(changes);
    const events: ServerEvent[] = [];
    for (const service of touched) {
      const look = await lookAt(this.#context, service, { type: "session", atLeast });
      events.push(...changesIn(this.#sentInstances.get(service) ?? new Map<string, SentInstance>(), look));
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
    this.#sentInstances.set(service, new Map([...instances].map(([name, view]) => [name, sentFormOf(view)])));
    this.#ranges.set(service, ranges);
  }
}

const sentFormOf = (view: InstanceView): SentInstance => ({
  location: JSON.stringify([locatedJson(view), view.createRevision]),
  health: JSON.stringify([view.status, healthToJson(view).checks, healthToJson(view).nodeChecks]),
  suspect: view.suspect,
});

const stateOf = ({ service, instances, index, revision: at }: ServiceSnapshot) => ({
  service,
  instances: [...instances.values()].map(instanceToJson),
  index,
  revision: at,
});

function changesIn(
  before: ReadonlyMap<string, SentInstance>,
  { service, instances, revision: at }: ServiceSnapshot,
): ServerEvent[] {
  const events: ServerEvent[] = [];
  for (const [name, view] of instances) {
    const old = before.get(name);
    const now = sentFormOf(view);
    const data = { service, ...instanceToJson(view), revision: at };
    if (old === undefined) events.push({ event: "registered", data });
    else if (old.location !== now.location) events.push({ event: "changed", data });
    else if (old.suspect !== now.suspect) events.push({ event: "suspect", data });
    else if (old.health !== now.health) events.push({ event: "health", data });
  }
  for (const name of before.keys()) {
    if (instances.has(name)) continue;
    const [node = "", instance = ""] = name.split("\0");
    const where = node === keys.agentNode ? {} : { node };
    events.push({ event: "deregistered", data: { service, instance, ...where, revision: at } });
  }
  return events;
}

async function* serviceEvents(context: RequestContext, scope: Scope, seen: Revision | null): EventSource {
  const follower = new Follower(context, scope);
  const { events: first, from: start } = await follower.begin(seen);
  yield first;
  for (let from = start; ;) {
    const answer = await readEvents(context, follower.followed(), from, limits.watches.watchProgressMs);
    from = answer.next;
    // The id is the last revision whose changes the client has received, even if that revision had none.
    const id = String(Math.max(1, from.revision - 1));
    const events = answer.events.length === 0 ? [] : await follower.look(answer.events, answer.revision);
    // Only the final event has an id, so a client that is disconnected before it gets the changes again.
    yield [...events, { event: "progress", id, data: { revision: from.revision - 1 } }];
  }
}
