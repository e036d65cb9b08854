/**
 * The reference model of the registry: it computes lookup results from all keys of one revision. It parses the keys
 * itself and shares no code with the registry under test.
 */
import type { Entry } from "../../../src/store/shared/entry.ts";
import type { CheckDefinition, CheckStatus, InstanceRecord, Lookup } from "../../../src/services/model.ts";
import type { Keys } from "./plain-keys.ts";

/** The members of an instance that the checkers compare. */
export interface PlainInstance extends InstanceRecord {
  readonly service: string;
  readonly node: string;
  readonly instance: string;
  readonly status: CheckStatus;
  readonly suspect: boolean;
  /** The states of the instance's own checks. */
  readonly states: readonly PlainState[];
  readonly nodeStates: readonly PlainState[];
  readonly nodeAddress: string;
  readonly createRevision: number;
  readonly modRevision: number;
}

export interface PlainState {
  readonly check: string;
  readonly status: CheckStatus;
  readonly modRevision: number;
}

interface ReportedStatus {
  readonly status: CheckStatus;
  readonly entry: Entry;
}

const decoder = new TextDecoder();
const valueOf = <Value>({ value }: Entry): Value => JSON.parse(decoder.decode(value)) as Value;

const worst = (statuses: readonly CheckStatus[]): CheckStatus =>
  statuses.includes("critical") ? "critical" : statuses.includes("warning") ? "warning" : "passing";

/** The service, node and name of an instance, with its entry. */
interface LocatedInstance {
  readonly service: string;
  readonly node: string;
  readonly instance: string;
  readonly entry: Entry;
}

export class PlainRegistry {
  readonly #keys: Keys;
  readonly #suspects: ReadonlySet<string>;
  /** In the order of their keys. */
  readonly stands: readonly LocatedInstance[];
  /** By service, node, instance and check. */
  readonly #said = new Map<string, ReportedStatus>();

  constructor(keys: Keys, suspects: ReadonlySet<string>) {
    this.#keys = keys;
    this.#suspects = suspects;
    const stands: LocatedInstance[] = [];
    const own = [...keys.values()].filter(({ key }) => key.startsWith("s") && !key.startsWith("s!"));
    for (const entry of own.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
      const [service = "", node = "", instance = "", check] = entry.key.slice(1).split("\0");
      const ref = { service, node: node.slice(1), instance, entry };
      if (node.startsWith("i")) stands.push(ref);
      else
        this.#said.set(`${service} ${node.slice(1)} ${instance} ${check}`, {
          ...valueOf<ReportedStatus>(entry),
          entry,
        });
    }
    this.stands = stands;
  }

  /** All instances of a service, in the order of their names. */
  instances(service: string): readonly PlainInstance[] {
    return this.stands.filter((stand) => stand.service === service).map((stand) => this.#view(stand));
  }

  instance(node: string, instance: string): PlainInstance | null {
    const stand = this.#find(node, instance);
    return stand === undefined ? null : this.#view(stand);
  }

  #find(node: string, instance: string): LocatedInstance | undefined {
    return this.stands.find((one) => one.node === node.toLowerCase() && one.instance === instance);
  }

  #view(stand: LocatedInstance): PlainInstance {
    const { service, node, instance, entry } = stand;
    // `storesExpiry` is a storage detail and does not appear in results.
    const { storesExpiry: _, ...record } = valueOf<InstanceRecord & { readonly storesExpiry?: true }>(entry);
    const states = this.#statesOf(stand, record.checks);
    // The node `synod` represents many machines, so its checks do not apply.
    const nodeStates = node === "synod" ? [] : this.#nodeStates(node);
    const said = [...this.#said].filter(([name]) => name.startsWith(`${service} ${node} ${instance} `));
    const leases = [entry, ...said.map(([, one]) => one.entry)].map(({ lease }) => lease ?? "");
    const known = this.#keys.get(`s!n${node}` as Entry["key"]);
    const host = known === undefined ? null : valueOf<{ readonly name: string; readonly address: string }>(known);
    return {
      ...record,
      service,
      node: host?.name ?? node,
      instance,
      status: worst([...states, ...nodeStates].map(({ status }) => status)),
      suspect: leases.some((lease) => this.#suspects.has(lease)),
      states,
      nodeStates,
      nodeAddress: host?.address ?? (node === "synod" ? "127.0.0.1" : ""),
      createRevision: entry.createRevision,
      modRevision: entry.modRevision,
    };
  }

  /** A check without a result or with an expired one is critical. An alias check has the status of its target. */
  #statesOf(
    { service, node, instance, entry }: LocatedInstance,
    checks: readonly CheckDefinition[],
    withAliases = true,
  ): readonly PlainState[] {
    const own = checks
      .filter(({ kind }) => withAliases || kind !== "alias")
      .map((definition): PlainState => {
        const { check } = definition;
        const known = this.#said.get(`${service} ${node} ${instance} ${check}`);
        const expires = known !== undefined && known.entry.lease !== entry.lease;
        const isOfKind = definition.kind === "ttl" ? expires || known?.status === "critical" : !expires;
        const said = isOfKind ? known : undefined;
        const { modRevision } = said?.entry ?? entry;
        if (definition.kind === "alias") return { check, status: this.#statusOfTarget(definition), modRevision };
        return { check, status: said?.status ?? "critical", modRevision };
      });
    const check = `_service_maintenance:${instance}`;
    const held = this.#said.get(`${service} ${node} ${instance} ${check}`);
    if (held === undefined) return own;
    return [...own, { check, status: held.status, modRevision: held.entry.modRevision }];
  }

  #statusOfTarget({ node, instance }: Extract<CheckDefinition, { readonly kind: "alias" }>): CheckStatus {
    if (instance === null) {
      const known = node === "synod" || this.#keys.has(`s!n${node.toLowerCase()}` as Entry["key"]);
      return known ? worst(this.#nodeStates(node.toLowerCase()).map(({ status }) => status)) : "critical";
    }
    const target = this.#find(node, instance);
    if (target === undefined) return "critical";
    const { checks } = valueOf<InstanceRecord>(target.entry);
    const ofNode = node === "synod" ? [] : this.#nodeStates(node.toLowerCase());
    return worst([...this.#statesOf(target, checks, false), ...ofNode].map(({ status }) => status));
  }

  #nodeStates(node: string): readonly PlainState[] {
    const prefix = `s!c${node}\0`;
    return [...this.#keys.values()]
      .filter(({ key }) => key.startsWith(prefix))
      .map((entry) => {
        const { state } = valueOf<{ readonly state: { readonly status: CheckStatus } }>(entry);
        return { check: entry.key.slice(prefix.length), status: state.status, modRevision: entry.modRevision };
      });
  }
}

/** The instances that match the lookup's filters, before ordering and limiting. */
export function chosenBy(lookup: Lookup, all: readonly PlainInstance[]): readonly PlainInstance[] {
  const lower = (texts: readonly string[]): readonly string[] => texts.map((text) => text.toLowerCase());
  const found = all.filter(({ status, tags, meta, region }) => {
    if (status === "critical" && lookup.health !== "any") return false;
    if (status === "warning" && lookup.health === "passing") return false;
    const has = new Set(lower(tags));
    return (
      lower(lookup.tags).every((tag) => has.has(tag)) &&
      lower(lookup.notTags).every((tag) => !has.has(tag)) &&
      Object.entries(lookup.meta).every(([name, text]) => meta[name] === text) &&
      (lookup.regions.length === 0 || lookup.regions.includes(region))
    );
  });
  if (lookup.failover.length === 0) return found;
  const forTraffic = found.filter(
    ({ suspect, status, weights }) =>
      !suspect && (status === "critical" || (weights.passing > 0 && weights[status] > 0)),
  );
  for (const candidates of [forTraffic, found]) {
    for (const preferred of lookup.failover) {
      const there = candidates.filter(({ region }) => region === preferred);
      if (there.length > 0) return there;
    }
  }
  return [];
}

/** The instances in the requested order. Null if that order is random. */
export function orderedBy({ order }: Lookup, chosen: readonly PlainInstance[]): readonly PlainInstance[] | null {
  if (order.type === "name") return chosen;
  if (order.type === "weighted" || (order.type === "near" && order.seed !== undefined)) return null;
  return [chosen.filter(({ suspect }) => !suspect), chosen.filter(({ suspect }) => suspect)].flatMap((part) => {
    if (order.type === "round-robin") return part.map((_, i) => part[(i + order.seed) % part.length] as PlainInstance);
    const near = order.regions.flatMap((region) => part.filter((one) => one.region === region));
    return [...near, ...part.filter(({ region }) => !order.regions.includes(region))];
  });
}
