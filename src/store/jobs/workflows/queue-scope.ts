/**
 * The queues to which the client that starts a workflow or sets a schedule may add jobs. The command carries them,
 * because the workflow can be replaced between the gateway's permission check and the start (SPEC Z21). Pure.
 */
import { isList } from "../../../support/json/json-shape.ts";
import { limits } from "../../../support/limits.ts";
import { isQueueName } from "../storage/keys.ts";
import type { StepDefinition } from "./definition.ts";

/** Names of queues, and prefixes that are followed by `*`. */
export type QueueScope = readonly string[];

const isPattern = (value: unknown): boolean => typeof value === "string" && isQueueName(value.replace(/\*$/, ""));

export const isQueueScope = (value: unknown): value is QueueScope =>
  isList(value) && value.length <= limits.tokens.tokenRules && value.every(isPattern);

export const queuesOf = (steps: readonly StepDefinition[]): readonly string[] => [
  ...new Set(steps.flatMap((step) => (step.type === "jobs" ? [step.queue] : []))),
];

export const isInScope = (scope: QueueScope, queue: string): boolean =>
  scope.some((one) => (one.endsWith("*") ? queue.startsWith(one.slice(0, -1)) : queue === one));

/** The first queue of the steps that is outside the scope, or null. @param scope undefined allows all queues. */
export function queueBeyond(scope: QueueScope | undefined, steps: readonly StepDefinition[]): string | null {
  return scope === undefined ? null : (queuesOf(steps).find((queue) => !isInScope(scope, queue)) ?? null);
}
