/** Stores the definition of a workflow. */
import { defineCommand } from "../../../src/store/jobs/workflows/commands.ts";
import type { Workflow } from "../../../src/store/jobs/workflows/definition.ts";
import { assert } from "../../../src/support/assert.ts";
import type { RequestContext } from "../../context.ts";
import type { RequestParts } from "../../http/identity.ts";
import { write, type Written } from "../../replica-client/writes.ts";
import { changed } from "./jobs.ts";

interface Defined {
  readonly version: number;
  /** False if the stored workflow already had this definition. */
  readonly isNew: boolean;
  readonly headers: Written<"jobs">["headers"];
}

/** The command takes 512 KiB of text. The stored form of a request's 64 KiB stays below that. */
export async function defineWorkflow(
  context: RequestContext,
  sentHeaders: Headers,
  request: RequestParts,
  workflow: string,
  definition: Workflow,
): Promise<Defined> {
  const operation = { type: "jobs", command: { type: "run", command: defineCommand(workflow, definition) } } as const;
  const { outcome, headers } = await write(context, sentHeaders, request, operation, ["jobs", "put"]);
  // A log can also store a workflow with a `put` of its key, and a retry can get that stored outcome.
  if (outcome.type === "put") return { version: outcome.version, isNew: !outcome.renewedOnly, headers };

  const { defined } = changed({ outcome, headers }, "run").answer;
  assert(defined !== undefined, "J6 a definition has a version");
  return { ...defined, headers };
}
