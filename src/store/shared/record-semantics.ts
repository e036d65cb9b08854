/**
 * The semantics that a record of a backup needs (SPEC Y25). Code for lower semantics would store such a record, and misread
 * it: it would take a kept key for a free one (J98), and run a step with `undo` after every failure (J99). Pure.
 */
import type { ByteString } from "../../support/brand.ts";
import { jobSpaceOf } from "./key-space.ts";
import { logSemantics, oldestSemantics } from "./semantics.ts";

/** The key of a run's own copy of its workflow. */
const pinnedWorkflow = /^[^\0]*\0[0-9a-f]+\/d$/;

/** @param textOfValue is called only for the few kinds of record that can need newer semantics. */
export function semanticsOfRecord(key: ByteString, textOfValue: () => string): number {
  const space = jobSpaceOf(key);
  const isKeptKey = (space === "unique-job" || space === "unique-run") && textOfValue().includes(" ");
  // A user's text cannot match, because its quotes are escaped.
  const isWorkflow = space === "workflow" || (space === "run-contents" && pinnedWorkflow.test(key));
  return isKeptKey || (isWorkflow && textOfValue().includes('"undo":')) ? logSemantics.rulesOf0150 : oldestSemantics;
}
