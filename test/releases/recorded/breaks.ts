/**
 * The intended breaks that the checks of the last release meet. Each belongs to a row of the changelog's table of breaks,
 * which `test/unit/released/breaks.test.ts` checks. A row that no check meets needs no entry. A new release empties this list.
 */
import { everyRequest, gone, refusedRetry, withoutUnserved, type Correction } from "./correct.ts";

/** A step that a user of the last release must take. `test:compatibility` takes it in that release's file, which must then work. */
export interface Edit {
  /** From the root of the release, such as `docs/guides/keys.md`. */
  readonly file: string;
  /** The file must have this text once. */
  readonly from: string;
  readonly to: string;
}

export interface Break {
  /** Words from the column "What you wrote" that only its row has. */
  readonly row: string;
  /** The recorded responses that change. `released-api.test.ts` prints a ready entry for each difference. */
  readonly responses?: readonly Correction[];
  readonly edits?: readonly Edit[];
  /** The flags that are gone, each after its command, such as `token --shared`. */
  readonly flags?: readonly string[];
}

const jobGuides = "test/processes/job-guides.test.ts";

export const breaks: readonly Break[] = [
  { row: "`Synod-Stack-Limit`", responses: [{ request: everyRequest, now: { "headers.synod-stack-limit": gone } }] },
  { row: "`synod_checks_unserved`", responses: [{ request: "status: status with checkers", now: withoutUnserved }] },
  {
    row: "an empty `output`",
    responses: [
      { request: "service events: events of a service", now: { "body.0.data.instances.0.checks.0.output": "~string" } },
    ],
  },
  { row: "`synod decide --idempotency-key`", flags: ["decide --idempotency-key x"] },
  { row: "`synod restore --lost-majority`", flags: ["restore --lost-majority"] },
  {
    row: "`idempotencyKey` in `decide`",
    edits: [{ file: "examples/sale/worker.mjs", from: "{ idempotencyKey: buyerId }", to: "{ nonce: buyerId }" }],
  },
  {
    row: "A step with `undo`",
    responses: [{ request: "undo: workflow", now: { "body.steps.cancel.undo": gone } }],
    edits: [
      { file: jobGuides, from: `'undo: "charge"'`, to: '"onFailure: true"' },
      { file: jobGuides, from: "    paid: [order],", to: "    paid: []," },
    ],
  },
  {
    row: "whose `each` names a step with `each`",
    edits: [
      { file: jobGuides, from: 'onFailure: true, each: "reserve"', to: 'onFailure: true, each: "input", attempts: 1' },
      { file: jobGuides, from: '["releaseEach"]?.skipped).toBe(true)', to: '["releaseEach"]?.jobs?.done).toBe(1)' },
    ],
  },
  {
    row: "after a clean-up has begun",
    responses: [{ request: "undo: retry from the undone step", now: refusedRetry }],
  },
];

export const changedResponses: readonly Correction[] = breaks.flatMap(({ responses = [] }) => responses);

export const removedFlags: readonly string[] = breaks.flatMap(({ flags = [] }) => flags);
