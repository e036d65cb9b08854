/** Stores the definition of a workflow. */
import { defineCommand } from "../../../src/store/jobs/workflows/commands.ts";
import { isExtended, workflowText, type Workflow } from "../../../src/store/jobs/workflows/definition.ts";
import { workflowKey } from "../../../src/store/jobs/workflows/keys.ts";
import { assert } from "../../../src/support/assert.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import type { RequestContext } from "../../context.ts";
import type { RequestParts } from "../../http/identity.ts";
import { write, type Written } from "../../replica-client/writes.ts";
import { change } from "./jobs.ts";

interface Defined {
  readonly version: number;
  /** False if the stored workflow already had this definition. */
  readonly isNew: boolean;
  readonly headers: Written<"put">["headers"];
}

/** L10: newer fields are sent with the command `define`. An old replica would accept a plain `put`, and ignore them. */
export async function defineWorkflow(
  context: RequestContext,
  sentHeaders: Headers,
  request: RequestParts,
  workflow: string,
  definition: Workflow,
): Promise<Defined> {
  if (isExtended(definition)) {
    const command = { type: "run", command: defineCommand(workflow, definition) } as const;
    const { answer, headers } = await change(context, sentHeaders, request, command, "run");
    assert(answer.defined !== undefined, "J6 a definition has a version");
    return { ...answer.defined, headers };
  }
  const put = {
    type: "put",
    key: workflowKey(workflow),
    value: utf8(workflowText(definition)),
    condition: { type: "always" },
    keepIfEqual: true,
  } as const;
  const { outcome, headers } = await write(context, sentHeaders, request, put, "put");
  return { version: outcome.version, isNew: !outcome.renewedOnly, headers };
}
