/**
 * Follows services for one event stream. It remembers hashes of what the client has, and returns the differences to a
 * new read. So a client gets the latest state, not every change in between.
 *
 * A request has a limited number of calls, so the reads of many services share one. After a change in a large service,
 * only the affected instances are read again (SPEC S34).
 */
import type { Revision } from "../../../../src/support/brand.ts";
import { Hash } from "../../../../src/support/hash.ts";
import { limits } from "../../../../src/support/limits.ts";
import * as keys from "../../../../src/services/keys.ts";
import { hasAlias } from "../../../../src/services/health.ts";
import { wholeService } from "../../../../src/services/lookup.ts";
import type { InstanceRef, InstanceView, ServiceName } from "../../../../src/services/model.ts";
import { startOf, type EventPosition, type StoreEvent } from "../../../../src/store/engine/history/events.ts";
import { covers, type KeyRange } from "../../../../src/store/shared/transaction.ts";
import type { RequestContext } from "../../../context.ts";
import { Problem } from "../../../http/responses/problems.ts";
import type { ServerEvent } from "../../../http/streams/event-stream.ts";
import { pagesOf } from "../../../replica-client/pages.ts";
import { read, readRevision, type Read } from "../../../replica-client/reads.ts";
import { readEvents } from "../../../replica-client/watching/watching.ts";
import { healthToJson, instanceToJson, locatedJson } from "./service-json.ts";
import { readEach } from "../send-many.ts";
import { lookUp } from "../services.ts";

/** The services that are followed: one, or all whose names have a prefix. */
export type Scope =
  | { readonly type: "service"; readonly service: ServiceName }
  | { readonly type: "prefix"; readonly prefix: string };

/** The state of an instance as it was last sent to the client. It has only hashes, as each stream keeps its own. */
interface SentInstance extends Pick<InstanceRef, "node" | "instance"> {
  readonly location: string;
  readonly health: string;
  readonly suspect: boolean;
}

interface SentService {
  /** By `nameOf`. */
  readonly instances: Map<string, SentInstance>;
  /** The keys that the service depends on (SPEC S5), without those that the stream follows in any case. */
  readonly ranges: readonly KeyRange[];
  /** Empty unless an instance has an alias check. It may then change with any of these keys. */
  readonly aliasRanges: readonly KeyRange[];
}

interface Change {
  readonly event: "registered" | "changed" | "suspect" | "health";
  readonly view: InstanceView;
}

/** How a read of a service differs from what the client has. */
interface Difference {
  readonly service: ServiceName;
  readonly changes: readonly Change[];
  readonly removed: readonly SentInstance[];
  readonly index: Revision;
  readonly revision: Revision;
}

const nameOf = ({ node, instance }: Pick<InstanceRef, "node" | "instance">): string =>
  `${node.toLowerCase()}\0${instance}`;

/** Reading one instance alone costs about as much as this many instances of a page. */
const instancesPerSingleRead = 8;

export class Follower {
  readonly #context: RequestContext;
  readonly #scope: Scope;
  /** The keys of the followed services, and those that the stream follows in any case. */
  readonly #range: KeyRange;
  readonly #nodeRanges: readonly KeyRange[];
  readonly #sent = new Map<ServiceName, SentService>();
  /** The followed services that have `ranges` or an alias check. */
  readonly #dependents = new Map<ServiceName, SentService>();
  #instances = 0;
  /** The first change that the client has not received. */
  #from: EventPosition = startOf(1);

  constructor(context: RequestContext, scope: Scope) {
    this.#context = context;
    this.#scope = scope;
    this.#range = scope.type === "prefix" ? keys.servicesRange(scope.prefix) : keys.serviceRange(scope.service);
    this.#nodeRanges = scope.type === "prefix" ? [keys.allNodes, keys.allNodeChecks, keys.allNodeStates] : [];
  }

  /** The whole current state, with one event for each service. Also after a reconnection, because the store may have been emptied. */
  async begin(): Promise<readonly ServerEvent[]> {
    // This read only gets the starting revision. Every later change is sent as an event.
    const { revision: at } = await readRevision(this.#context, { type: "linearizable" });
    const states = await this.#readServices(await this.#listServices(at), at);
    const ready = { event: "ready", id: String(at), data: { services: states.length, revision: at } };
    this.#from = startOf(at + 1);
    return [...states.map(stateEvent), ready];
  }

  /** Waits for changes, and returns them as events. */
  async next(): Promise<readonly ServerEvent[]> {
    const answer = await readEvents(this.#context, this.#followed(), this.#from, limits.watches.watchProgressMs);
    this.#from = answer.next;
    // The id is the last revision whose changes the client has received, even if that revision had none.
    const last = answer.next.revision - 1;
    const events = (await this.#readAffected(answer.events, answer.revision)).flatMap(changeEvents);
    // Only the final event has an id, so a client that is disconnected before it gets the changes again.
    return [...events, { event: "progress", id: String(Math.max(1, last)), data: { revision: last } }];
  }

  async #listServices(atLeast: Revision): Promise<readonly ServiceName[]> {
    if (this.#scope.type === "service") return [this.#scope.service];
    const names: ServiceName[] = [];
    const query = { type: "services", limit: limits.requests.pageKeys, prefix: this.#scope.prefix } as const;
    const pages = pagesOf(
      async (after: ServiceName | null) =>
        read(this.#context, { type: "session", atLeast }, { ...query, after }, "services"),
      ({ result }) => (result.more ? (result.services.at(-1)?.name ?? null) : null),
    );
    let instances = 0;
    for await (const { result } of pages) {
      names.push(...result.services.map(({ name }) => name));
      instances += result.services.reduce((sum, service) => sum + service.instances, 0);
      refuseAboveLimit(instances);
    }
    return names;
  }

  /** The keys to watch: those of the services, and the other keys that their last lookups depend on (SPEC S5). */
  #followed() {
    const others = [...this.#dependents.values()].flatMap(({ ranges }) => ranges);
    const distinct = [...new Map(others.map((one) => [one.key, one])).values()];
    const also = [
      ...this.#nodeRanges,
      ...(distinct.length > limits.services.lookupRanges ? [keys.allServices] : distinct),
    ];
    return { range: this.#range, ...(also.length === 0 ? {} : { also }), puts: true, deletes: true, previous: false };
  }

  // --- what a change affects ---

  async #readAffected(events: readonly StoreEvent[], atLeast: Revision): Promise<readonly Difference[]> {
    const changed = events.map(({ entry }) => entry.key);
    const whole = new Set<ServiceName>();
    for (const [service, { aliasRanges }] of this.#dependents)
      if (aliasRanges.some((range) => changed.some((key) => covers(range, key)))) whole.add(service);

    const singles: InstanceRef[] = [];
    for (const [service, refs] of Map.groupBy(this.#instancesOf(changed), (ref) => ref.service)) {
      const distinct = new Map(refs.map((ref) => [nameOf(ref), ref]));
      const areFew = distinct.size * instancesPerSingleRead <= (this.#sent.get(service)?.instances.size ?? 0);
      if (areFew && !whole.has(service)) singles.push(...distinct.values());
      else whole.add(service);
    }

    const differences: Difference[] = [];
    const queries = singles.map((ref) => [ref, { type: "instance", node: ref.node, instance: ref.instance }] as const);
    for await (const [ref, found] of readEach(this.#context, { type: "session", atLeast }, queries, "instance")) {
      const difference = this.#compareInstance(ref, found);
      if (difference === null) whole.add(ref.service);
      else differences.push(difference);
    }
    return [...differences, ...(await this.#readServices([...whole], atLeast))];
  }

  /** The followed instances that own one of these keys, or whose nodes do. */
  #instancesOf(changed: readonly KeyRange["key"][]): readonly InstanceRef[] {
    const refs = changed.filter((key) => covers(this.#range, key)).flatMap((key) => keys.serviceKeyOf(key)?.ref ?? []);
    const nodes = new Set(changed.flatMap((key) => keys.nodeOfRow(key) ?? []));
    if (nodes.size === 0) return refs;
    for (const [service, { instances }] of this.#sent) {
      for (const { node, instance } of instances.values())
        if (nodes.has(node.toLowerCase())) refs.push({ service, node, instance });
    }
    return refs;
  }

  // --- comparing a read with what the client has ---

  /** @returns null if the instance depends on further keys or its node was renamed, so that its whole service must be read. */
  #compareInstance(ref: InstanceRef, { result, revision }: Read<"instance">): Difference | null {
    const { service } = ref;
    const sent = this.#sent.get(service);
    // The name of the instance may belong to another service by now.
    const view = result.instance?.service === service ? result.instance : null;
    if (sent === undefined) return null;
    if (view !== null && (hasAlias(view) || this.#without(result.ranges, sent.ranges).length > 0)) return null;

    const name = nameOf(ref);
    const before = sent.instances.get(name);
    if (view !== null && before !== undefined && before.node !== view.node) return null;
    const nothing = { service, changes: [], removed: [], index: result.index, revision };
    if (view === null) {
      if (sent.instances.delete(name)) this.#count(-1);
      return before === undefined ? nothing : { ...nothing, removed: [before] };
    }

    const now = sentFormOf(view);
    sent.instances.set(name, now);
    if (before === undefined) this.#count(1);
    const event = eventFor(before, now);
    return event === null ? nothing : { ...nothing, changes: [{ event, view }] };
  }

  async #readServices(services: readonly ServiceName[], atLeast: Revision): Promise<readonly Difference[]> {
    const differences: Difference[] = [];
    const queries = services.map((name) => [name, { type: "instances", lookup: wholeService(name) }] as const);
    for await (const [name, page] of readEach(this.#context, { type: "session", atLeast }, queries, "instances"))
      differences.push(await this.#compareService(name, page));
    return differences;
  }

  /** Keeps only the changes of each page, because all streams of a service read it at the same time (SPEC L45). */
  async #compareService(service: ServiceName, firstPage: Read<"instances">): Promise<Difference> {
    const before = this.#sent.get(service)?.instances ?? new Map<string, SentInstance>();
    const instances = new Map<string, SentInstance>();
    const changes: Change[] = [];
    let anyHasAlias = false;
    let page = firstPage;
    for (;;) {
      for (const view of page.result.instances) {
        const [name, now] = [nameOf(view), sentFormOf(view)];
        const event = eventFor(before.get(name), now);
        instances.set(name, now);
        if (event !== null) changes.push({ event, view });
        anyHasAlias ||= hasAlias(view);
      }
      const after = page.result.more ? page.result.instances.at(-1) : undefined;
      if (after === undefined) break;
      // Later pages may show a newer state than the first. Changes between the pages are sent later, as events.
      const session = { type: "session", atLeast: page.revision } as const;
      page = await lookUp(this.#context, session, { ...wholeService(service), after });
    }

    this.#count(instances.size - before.size);
    const { ranges } = page.result;
    this.#remember(service, { instances, ranges: this.#without(ranges, []), aliasRanges: anyHasAlias ? ranges : [] });
    const removed = [...before].filter(([name, { node }]) => instances.get(name)?.node !== node).map(([, one]) => one);
    return { service, changes, removed, index: page.result.index, revision: page.revision };
  }

  /** The ranges that neither this stream follows in any case, nor `known` covers. */
  #without(ranges: readonly KeyRange[], known: readonly KeyRange[]): readonly KeyRange[] {
    const followed = [this.#range, ...this.#nodeRanges, ...known];
    return ranges.filter(({ key }) => !followed.some((one) => covers(one, key)));
  }

  #remember(service: ServiceName, sent: SentService): void {
    if (sent.instances.size === 0) this.#sent.delete(service);
    else this.#sent.set(service, sent);
    if (sent.aliasRanges.length > 0 || sent.ranges.length > 0) this.#dependents.set(service, sent);
    else this.#dependents.delete(service);
  }

  #count(added: number): void {
    this.#instances += added;
    refuseAboveLimit(this.#instances);
  }
}

function refuseAboveLimit(instances: number): void {
  const most = limits.services.instancesPerService;
  if (instances > most) throw new Problem("result-too-large", `one stream can follow at most ${most} instances`);
}

function hashOf(value: unknown): string {
  const hash = new Hash();
  hash.add(JSON.stringify(value));
  return hash.hex();
}

function sentFormOf(view: InstanceView): SentInstance {
  const { status, checks, nodeChecks, suspect } = healthToJson(view);
  const location = hashOf([locatedJson(view), view.createRevision]);
  return { node: view.node, instance: view.instance, location, health: hashOf([status, checks, nodeChecks]), suspect };
}

function eventFor(old: SentInstance | undefined, now: SentInstance): Change["event"] | null {
  // Clients tell instances apart by the exact name of the node, so another spelling makes another instance.
  if (old?.node !== now.node) return "registered";
  if (old.location !== now.location) return "changed";
  if (old.suspect !== now.suspect) return "suspect";
  return old.health === now.health ? null : "health";
}

/** For a stream's first read, in which every instance is a change. */
const stateEvent = ({ service, changes, index, revision }: Difference): ServerEvent => ({
  event: "state",
  data: { service, instances: changes.map(({ view }) => instanceToJson(view)), index, revision },
});

const changeEvents = ({ service, changes, removed, revision }: Difference): readonly ServerEvent[] => [
  ...changes.map(({ event, view }) => ({ event, data: { service, ...instanceToJson(view), revision } })),
  ...removed.map(({ node, instance }) => ({
    event: "deregistered",
    data: { service, instance, ...(node === keys.agentNode ? {} : { node }), revision },
  })),
];
