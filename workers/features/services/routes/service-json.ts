/** Encodes instances and checks for responses. Durations are in seconds, and empty fields are left out. Pure. */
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
  const check = asRegistered(definition);
  const { check: id, kind, name, notes, deregisterAfterMs } = check;
  const common = {
    id,
    kind,
    ...(name === id ? {} : { name }),
    ...(notes === "" ? {} : { notes }),
    ...(deregisterAfterMs === null ? {} : { deregisterAfter: seconds(deregisterAfterMs) }),
    // A check that a host runs is stored as a ttl check too. Its ttl is how long a result counts.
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

export const viewToJson = (view: CheckView) => ({
  ...checkToJson(view.definition),
  status: view.status,
  output: outputOf(view),
});

function partsToJson({ address, port, protocol, tags, meta, weights, ttlMs, region }: InstanceRecord) {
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

export const recordToJson = (record: InstanceRecord) => ({
  ...partsToJson(record),
  checks: record.checks.map(checkToJson),
});

/** The registered fields of an instance, its name and its address. */
export const locatedJson = (view: InstanceView) => ({
  instance: view.instance,
  ...(sameNode(view.node, agentNode) ? {} : { node: view.node }),
  ...partsToJson(view),
  address: view.address === "" ? view.nodeAddress : view.address,
});

/** A check without a result has no output. Consul's API shows it so, but Synod's own says what the check waits for. */
function ownCheckToJson(view: CheckView, { createRevision, modRevision }: InstanceView) {
  const json = viewToJson(view);
  const isFromRegistration = view.modRevision === modRevision || view.modRevision === createRevision;
  if (json.output !== "" || json.status !== "critical" || !isFromRegistration) return json;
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
