/**
 * The JSON of instances and health checks in responses. The stored form differs from what users have sent: it has
 * durations in ms, and a value for every option. So this file converts durations to seconds, and leaves out most
 * options that have their default.
 *
 * `agentNode` is the node of each instance that was registered without one. Responses do not name it.
 */
import { checkPhrases } from "../../../../src/support/text/phrases.ts";
import { agentNode, sameNode } from "../../../../src/services/keys.ts";
import type {
  CheckDefinition,
  CheckView,
  InstanceRecord,
  InstanceView,
  Thresholds,
} from "../../../../src/services/model.ts";
import { isActive } from "../../../../src/services/checks/check-results.ts";
import { asRegistered, outputOf } from "../../../../src/services/checks/probes.ts";

const seconds = (ms: number): number => ms / 1000;

function checkToJson(definition: CheckDefinition) {
  // A check that `synod check` runs on a host is stored as a ttl check. `asRegistered` restores what the user has sent.
  const check = asRegistered(definition);
  const { check: id, kind, name, notes, deregisterAfterMs } = check;
  const common = {
    id,
    kind,
    ...(name === id ? {} : { name }),
    ...(notes === "" ? {} : { notes }),
    ...(deregisterAfterMs === null ? {} : { deregisterAfter: seconds(deregisterAfterMs) }),
    // The stored kind decides here, so a host's check shows a ttl too: how long one of its results counts.
    ...(definition.kind === "ttl" ? { ttl: seconds(definition.ttlMs) } : {}),
    ...("skipVerify" in check ? { skipVerify: true } : {}),
    ...("followsRedirects" in check ? { followsRedirects: true } : {}),
  };
  switch (check.kind) {
    case "http": {
      const { url, method, headers, body } = check;
      const request = { ...(Object.keys(headers).length === 0 ? {} : { headers }), ...(body === "" ? {} : { body }) };
      return { ...common, url, method, ...request, ...timingToJson(check) };
    }
    case "tcp":
      return { ...common, host: check.host, port: check.port, ...timingToJson(check) };
    case "grpc": {
      const { host, port, service, tls } = check;
      return { ...common, host, port, service, tls, ...timingToJson(check) };
    }
    case "command":
      return { ...common, args: check.args, ...timingToJson(check) };
    case "alias": {
      const { node, instance } = check;
      return { ...common, ...(sameNode(node, agentNode) ? {} : { node }), ...(instance === null ? {} : { instance }) };
    }
    case "ttl":
    case "plain":
      return common;
  }
}

const timingToJson = ({
  intervalMs,
  timeoutMs,
  successBeforePassing,
  failuresBeforeCritical,
}: Thresholds & { readonly intervalMs: number; readonly timeoutMs: number }) => ({
  interval: seconds(intervalMs),
  timeout: seconds(timeoutMs),
  ...(successBeforePassing === 0 ? {} : { successBeforePassing }),
  ...(failuresBeforeCritical === 0 ? {} : { failuresBeforeCritical }),
});

/** A check's definition with its current state. */
export const viewToJson = (view: CheckView) => ({
  ...checkToJson(view.definition),
  status: view.status,
  output: outputOf(view),
});

function registeredFieldsToJson({ address, port, protocol, tags, meta, weights, ttlMs, region }: InstanceRecord) {
  return {
    address,
    port,
    protocol,
    tags,
    meta,
    weights,
    ...(ttlMs === null ? {} : { ttl: seconds(ttlMs) }),
    region,
  };
}

/** An instance as it was registered, without its health. */
export const recordToJson = (record: InstanceRecord) => ({
  ...registeredFieldsToJson(record),
  checks: record.checks.map(checkToJson),
});

/** An instance without its checks. If it has no address of its own, it gets that of its node. */
export const locatedJson = (view: InstanceView) => ({
  instance: view.instance,
  ...(sameNode(view.node, agentNode) ? {} : { node: view.node }),
  ...registeredFieldsToJson(view),
  address: view.address === "" ? view.nodeAddress : view.address,
});

/**
 * A check of the instance itself, not of its node. A new check is critical and has no output until its first result,
 * which looks like a fault. So the output then says what the check waits for.
 */
function ownCheckToJson(view: CheckView, { createRevision, modRevision }: InstanceView) {
  const json = viewToJson(view);
  const isFromRegistration = view.modRevision === modRevision || view.modRevision === createRevision;
  const awaitsFirstResult = json.output === "" && json.status === "critical" && isFromRegistration;
  if (!awaitsFirstResult) return json;
  // Synod runs an active check itself. For any other, the service must report.
  return { ...json, output: isActive(view.definition) ? notRun : notReported };
}

const notRun = `${checkPhrases.notRun}. If none comes within the check's interval, run \`synod status --checkers\``;
const notReported =
  "no report yet. The service must send its status, as with `service.report` or `synod instance report`";

export const healthToJson = (view: InstanceView) => ({
  status: view.status,
  suspect: view.suspect,
  checks: view.states.map((state) => ownCheckToJson(state, view)),
  ...(view.nodeStates.length === 0 ? {} : { nodeChecks: view.nodeStates.map(viewToJson) }),
});

export const instanceToJson = (view: InstanceView) => ({
  ...locatedJson(view),
  ...healthToJson(view),
  createRevision: view.createRevision,
  modRevision: view.modRevision,
});
