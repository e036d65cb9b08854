/**
 * The intended breaks that the checks of the last release meet. Each belongs to a row of the changelog's table of breaks,
 * which `test/unit/released/breaks.test.ts` checks. A row that no check meets needs no entry. A new release empties this list.
 */
import type { Correction } from "./correct.ts";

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

export const breaks: readonly Break[] = [];

export const changedResponses: readonly Correction[] = breaks.flatMap(({ responses = [] }) => responses);

export const removedFlags: readonly string[] = breaks.flatMap(({ flags = [] }) => flags);
