/** An operation that the last release does not know, for tests of what happens during an upgrade. */
import { stepKey } from "../../../src/store/jobs/workflows/keys.ts";
import type { Operation } from "../../../src/store/shared/command.ts";

const step = ["j", stepKey({ workflow: "w", run: "0a" }, "release"), 2, '{"faultOfList":"no list"}'];

/** A page of a restore, with the record of a step that needs the semantics of 0.17.0 (SPEC Y25). */
export const newestOperation: Operation = {
  type: "restore",
  command: { type: "rows", id: "r", page: 0, rows: [step] },
};
