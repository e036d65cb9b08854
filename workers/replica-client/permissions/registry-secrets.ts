/**
 * Hides what a reader of a service may not see: the credentials of health checks, and the details of nodes. `reads.ts`
 * passes every result for a limited API token through here, so no API can show them or filter by them. Upholds Z28.
 */
import { onAll, onName } from "../../../src/tokens/needs.ts";
import { onceForEach } from "../../../src/support/memory/once-for-each.ts";
import { hidden, maskedUrl } from "../../../src/support/text/hidden-values.ts";
import { asRegistered, probeOf } from "../../../src/services/checks/probes.ts";
import type {
  CheckDefinition,
  CheckView,
  InstanceView,
  NodeView,
  Probe,
  ServiceName,
} from "../../../src/services/model.ts";
import type { QueryResult } from "../../../src/replica/messages.ts";
import type { RequestContext } from "../../context.ts";
import { may } from "../../http/permissions/permit.ts";

/** A token that may write a service sees the credentials of its checks, since it can change and run those checks. */
const seesCredentials = (context: RequestContext, service: ServiceName | null): boolean =>
  may(context, service === null ? onAll("services:write") : onName("services:write", service));

/**
 * Whether the API token may see the details of the nodes on which this service runs. Not if it may write the service
 * without reading all services: it could register an instance on any node, just to see that node.
 */
export const showsNode = (context: RequestContext, service: ServiceName): boolean =>
  may(context, onAll("services:read")) ||
  (may(context, onName("services:read", service)) && !may(context, onName("services:write", service)));

/** A node without its id, tagged addresses and metadata. Its name and address stay, because instances need them. */
export const withoutDetails = (node: NodeView): NodeView => ({ ...node, id: "", taggedAddresses: {}, meta: {} });

/** The result types that are filtered here. `nodes` names no services, so its caller must apply `showsNode`. */
const types = ["instances", "instance", "node", "checks"] as const;

const isOfRegistry = (result: QueryResult): result is Extract<QueryResult, { type: (typeof types)[number] }> =>
  types.some((type) => type === result.type);

export function withoutSecrets(context: RequestContext, result: QueryResult): QueryResult {
  if (context.access === null || !isOfRegistry(result)) return result;
  if (may(context, onAll("services:read")) && may(context, onAll("services:write"))) return result;
  const instanceOf = (view: InstanceView): InstanceView => maskFor(context, view.service)(view);
  const nodesOf = (nodes: readonly NodeView[], of: InstanceView | null | undefined): readonly NodeView[] =>
    of && showsNode(context, of.service) ? nodes : nodes.map(withoutDetails);
  if (result.type === "instances") {
    // All instances belong to one service.
    const [first] = result.instances;
    const instances = first === undefined ? [] : result.instances.map(maskFor(context, first.service));
    return { ...result, instances, nodes: nodesOf(result.nodes, first) };
  }
  if (result.type === "instance") {
    const { instance, nodes } = result;
    return { ...result, instance: instance && instanceOf(instance), nodes: nodesOf(nodes, instance) };
  }
  if (result.type === "node") {
    const { node, instances, checks } = result;
    const isShown =
      may(context, onAll("services:read")) || instances.some(({ service }) => showsNode(context, service));
    return {
      ...result,
      node: node === null || isShown ? node : withoutDetails(node),
      instances: instances.map(instanceOf),
      checks: checks.map(isShown ? withoutCredentials : statusOnly),
    };
  }
  const checks = result.checks.map((one) =>
    seesCredentials(context, one.service) ? one : { ...one, view: withoutCredentials(one.view) },
  );
  return { ...result, checks };
}

type Mask = (view: InstanceView) => InstanceView;

/** Requests share views, so a mask returns a copy. It keeps that copy for later requests with the same rights (S25). */
function maskFor(context: RequestContext, service: ServiceName): Mask {
  const maskNode = showsNode(context, service) ? withoutNodeCredentials : withNodeStatusOnly;
  return seesCredentials(context, service) ? maskNode : (view) => withoutOwnCredentials(maskNode(view));
}

const maskOfNodeChecks = (maskCheck: (check: CheckView) => CheckView): Mask =>
  onceForEach((view) =>
    view.nodeStates.length === 0 ? view : { ...view, nodeStates: view.nodeStates.map(maskCheck) },
  );

const withoutNodeCredentials = maskOfNodeChecks(withoutCredentials);
const withNodeStatusOnly = maskOfNodeChecks(statusOnly);
const withoutOwnCredentials: Mask = onceForEach((view) => ({
  ...view,
  checks: view.checks.map(maskedCheck),
  states: view.states.map(withoutCredentials),
}));

/** Reduces a check to its name and status. The kinds `ttl` and `alias` stay visible: `critical-since.ts` needs them. */
function statusOnly(view: CheckView): CheckView {
  const { definition } = view;
  const common = { check: definition.check, name: definition.name, notes: "", deregisterAfterMs: null };
  const own =
    definition.kind === "ttl" ? { kind: definition.kind, ttlMs: definition.ttlMs } : { kind: "plain" as const };
  return { ...view, output: "", definition: { ...(definition.kind === "alias" ? definition : own), ...common } };
}

function withoutCredentials(view: CheckView): CheckView {
  const sent = asRegistered(view.definition);
  const output = sent.kind === "http" ? maskedOutput(view.output, sent.url) : view.output;
  return { ...view, output, definition: maskedCheck(view.definition) };
}

/** Masks the query in a check's output. The output begins with the last URL, which may be that of a redirection. */
const maskedOutput = (output: string, url: string): string =>
  output.replaceAll(url, () => maskedUrl(url)).replace(/^(HTTP \S+ [^\s?]*\?)\S*?(?=:?(?:\s|$))/, `$1${hidden}`);

function maskedCheck(definition: CheckDefinition): CheckDefinition {
  const probe = probeOf(definition);
  if (definition.kind === "http") return maskedRequest(definition);
  if (definition.kind !== "ttl" || probe === null) return definition;
  // The program is hidden too, so that `synod check` cannot run it with other arguments.
  if (probe.kind === "command") return { ...definition, probe: { ...probe, args: [hidden] } };
  return probe.kind === "http" ? { ...definition, probe: maskedRequest(probe) } : definition;
}

const maskedRequest = <Check extends Extract<Probe | CheckDefinition, { readonly kind: "http" }>>(
  check: Check,
): Check => ({
  ...check,
  url: maskedUrl(check.url),
  headers: Object.fromEntries(Object.keys(check.headers).map((name) => [name, hidden])),
  body: check.body === "" ? "" : hidden,
});
