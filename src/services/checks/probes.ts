/**
 * Host checks: checks that Synod cannot run, and that `synod check` runs on the service's host. Each is stored as a ttl
 * check with a probe, which describes what to run. So the check becomes critical when its host stops reporting (SPEC
 * S13). Pure.
 */
import { hasHiddenValue, hidden } from "../../support/text/hidden-values.ts";
import { limits } from "../../support/limits.ts";
import { isForbidden, targetFault, unreachable, type Allowed } from "./check-target.ts";
import { checkDefinition } from "./checks.ts";

import { expiredState } from "../health.ts";
import { agentNode, sameNode } from "../keys.ts";
import type { CheckDefinition, CheckState, CheckView, NodeName, Probe } from "../model.ts";
import { isRejected, rejected, type Rejected } from "../validation.ts";
import { checkPhrases } from "../../support/text/phrases.ts";
import { shellWord } from "../../support/text/shell.ts";

type Input = Readonly<Record<string, unknown>>;

export const probeOf = (definition: CheckDefinition): Probe | null =>
  definition.kind === "ttl" ? (definition.probe ?? null) : null;

/** The first words of the output of a check that did not run. `synod check` uses them too. */
const notCalled = "not called: ";

/** The check as its client registered it. */
export function asRegistered(definition: CheckDefinition) {
  const { check, name, notes } = definition;
  const probe = probeOf(definition);
  return probe === null ? definition : { check, name, notes, ...probe };
}

/** Validates a client's check. It becomes a host check if this deployment cannot run it. */
export function checkFor(input: Input, allowed: Allowed): CheckDefinition | Rejected {
  const definition = definitionFor(input, allowed);
  if (isRejected(definition) || !hasHiddenValue(probeOf(definition) ?? definition)) return definition;
  return rejected(
    `the check ${definition.check} has ${hidden} in place of a value: read it with an API token that has services:write`,
  );
}

function definitionFor(input: Input, allowed: Allowed): CheckDefinition | Rejected {
  if (input["kind"] === "grpc" || input["kind"] === "command") return hostCheck(input);
  const { skipVerify, ...others } = input;
  const own = checkDefinition(others);
  if (isRejected(own) || targetFault(own) !== null || isForbidden(own)) return own;
  if (skipVerify === true && own.kind === "http" && /^https:/i.test(own.url)) return hostCheck(input);
  return unreachable(own, allowed) === null ? own : hostCheck(others);
}

function hostCheck({ check, name, notes, ...probe }: Input): CheckDefinition | Rejected {
  const reportsMs = limits.services.hostCheckIntervals * Number(probe["intervalMs"]) + Number(probe["timeoutMs"]);
  const ttlMs = Math.max(limits.services.hostCheckTtlMs, reportsMs);
  return checkDefinition({ kind: "ttl", check, name, notes, deregisterAfterMs: null, ttlMs, probe });
}

/**
 * The state of a host check before its first result. Null for other checks.
 * @param address the instance's address, or "". It identifies the machine if the node is `agentNode`, which many
 * machines share.
 */
export function awaitingState(
  definition: CheckDefinition,
  allowed: Allowed,
  node: NodeName,
  address: string,
): CheckState | null {
  const probe = probeOf(definition);
  if (probe === null) return null;
  const machine =
    sameNode(node, agentNode) && address !== "" ? `--address ${shellWord(address)}` : `--node ${shellWord(node)}`;
  const command = `${checkPhrases.command} ${machine}${probe.kind === "command" ? " --commands" : ""}`;
  const advice = `Run \`${command}\` on the service's host, or let the service report to a ttl check`;
  return { status: "critical", output: `${notCalled}${reasonOf(probe, allowed)}. ${advice}` };
}

function reasonOf(probe: Probe, allowed: Allowed): string {
  if (probe.kind === "command") return "Synod runs no commands";
  if (probe.kind === "grpc") return "the platform makes no gRPC calls";
  return unreachable(probe, allowed) ?? "the platform always verifies certificates";
}

/** The output of a check as clients see it. A host check does not show "TTL expired", because its client set no ttl. */
export function outputOf({ definition, output }: CheckView): string {
  const isExpired = definition.kind === "ttl" && output === expiredState.output;
  if (isExpired && definition.probe !== undefined) {
    return `no result from \`synod check\` for ${definition.ttlMs / 1000} s: it has stopped, or its host is down`;
  }
  return output;
}
