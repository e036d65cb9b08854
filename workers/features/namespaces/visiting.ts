/** Finds all objects of a namespace, and sends each of them one step of the deletion. */
import { limits } from "../../../src/support/limits.ts";
import {
  objectName,
  withPlan,
  type DeletionReply,
  type DeletionStep,
  type ObjectAddress,
  type ObjectKind,
} from "../../adapters/port.ts";
import { listsOf } from "../../config.ts";
import type { RequestContext } from "../../context.ts";

export interface Deployment {
  /** Every region in which the deployment can have objects, whether it is configured or not. */
  readonly regions: readonly string[];
  readonly hasCheckers: boolean;
}

interface Target {
  readonly kind: ObjectKind;
  readonly address: ObjectAddress;
}

export interface Visited extends Target {
  /** Null if the object has not answered. */
  readonly reply: DeletionReply | null;
}

export async function visit(context: RequestContext, { kind, address }: Target, step: DeletionStep): Promise<Visited> {
  const deadline = context.now() + limits.gateway.gatewayMs;
  const call = async (): Promise<string | null> =>
    context.transport.call(`${kind}-deletion`, address, step, deadline - context.now());
  let text = await call();
  // Closing restarts the object, which fails the first call.
  if (text === null && context.now() < deadline) text = await call();
  return { kind, address, reply: text === null ? null : (JSON.parse(text) as DeletionReply) };
}

/** Visits the first objects of all regions, and then those that the replies name. @returns them in that order. */
export async function visitAll(
  context: RequestContext,
  deployment: Deployment,
  step: DeletionStep,
): Promise<readonly Visited[]> {
  const visited: Visited[] = [];
  for (;;) {
    const due = new Map(knownObjects(context, deployment, visited).map((one) => [nameOf(one), one]));
    for (const one of visited) due.delete(nameOf(one));
    if (due.size === 0) return visited;
    visited.push(...(await Promise.all([...due.values()].map(async (one) => visit(context, one, step)))));
  }
}

const nameOf = ({ kind, address }: Target): string => `${kind} ${objectName(address)}`;

function knownObjects(context: RequestContext, deployment: Deployment, visited: readonly Visited[]): readonly Target[] {
  const firsts = deployment.regions.map((region) => context.address(region));
  const named = visited
    .flatMap(({ reply }) => reply?.sets ?? [])
    .flatMap(({ plan, members }) => members.map(({ region }) => withPlan(context.address(region), plan)));
  const used = [...new Set([...listsOf(context.config).flat(), ...named.map(({ region }) => region)])];
  const checkersIn = (region: string): readonly ObjectAddress[] =>
    used.map((checked) => ({ ...context.address(region), ...(checked !== region && { standbyFor: checked }) }));
  const checkers = deployment.hasCheckers ? used.flatMap(checkersIn) : [];
  return [
    ...[...firsts, ...named].map((address): Target => ({ kind: "acceptor", address })),
    // An abandoned change of regions leaves a full replica that no set names.
    ...firsts.map((address): Target => ({ kind: "replica", address })),
    ...checkers.map((address): Target => ({ kind: "checker", address })),
  ];
}
