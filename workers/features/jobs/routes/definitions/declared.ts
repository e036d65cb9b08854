/**
 * The definitions that Workers declare: their workflows and schedules. They are validated here and not in `jobs()`, so
 * that a wrong definition stops neither its Worker nor another definition (SPEC J65).
 */
import type * as v from "valibot";
import type { ScheduleCommand } from "../../../../../src/store/jobs/schedules/commands.ts";
import { isQueueName } from "../../../../../src/store/jobs/storage/keys.ts";
import { isCleanUp, workflowText, type Workflow } from "../../../../../src/store/jobs/workflows/definition.ts";
import { utf8Length } from "../../../../../src/support/bytes.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { isDoctorNamespace } from "../../../../../src/support/names/doctor-namespace.ts";
import { systemNamespace } from "../../../../../src/support/names/system-namespace.ts";
import type { HandlerSource } from "../../../../adapters/port.ts";
import type { RequestContext } from "../../../../context.ts";
import { faultText, readBy } from "../../../../http/bodies/field-faults.ts";
import { declaredBy } from "../../declarations.ts";
import { scheduleSchema, setCommandIn, undecidedText } from "../schedule-json.ts";
import { workflowIn, workflowSchema } from "../workflow-json.ts";

export interface Definitions {
  /** A wrong declaration has a message in place of its definition. */
  readonly workflows: ReadonlyMap<string, Workflow | string>;
  readonly schedules: ReadonlyMap<string, Extract<ScheduleCommand, { readonly type: "set" }> | string>;
  /** False if a Worker has not answered. Its definitions are then missing. */
  readonly isComplete: boolean;
}

export const faultsOf = ({ workflows, schedules }: Definitions): readonly string[] =>
  [...workflows.values(), ...schedules.values()].filter((definition) => typeof definition === "string");

/** Asks each Worker for its definitions in a namespace. If two declare a name, the first one gets it. Never throws. */
export async function definitionsOf(
  sources: readonly HandlerSource[],
  { namespace, after, clock }: Pick<RequestContext, "namespace" | "after" | "clock">,
): Promise<Definitions> {
  // The pattern `*` must not start schedules in Synod's own namespaces.
  const asked = namespace === systemNamespace || isDoctorNamespace(namespace) ? [] : sources;
  const answers = await Promise.all(asked.map(async (source) => declaredBy(source, namespace, after, (all) => all)));
  const validated = <Sent, Definition>(
    kind: "workflows" | "schedules",
    schema: v.GenericSchema<unknown, Sent>,
    convert: (sent: Sent, name: string) => Definition,
  ): ReadonlyMap<string, Definition | string> => {
    const definitions = new Map<string, Definition | string>();
    for (const [at, source] of asked.entries()) {
      for (const [name, sent] of Object.entries(answers[at]?.[kind] ?? {})) {
        try {
          if (!definitions.has(name)) definitions.set(name, convert(parsed(schema, name, sent), name));
        } catch (error) {
          const why = (error instanceof Error ? error.message : String(error)).replace(/^the body: /, "");
          definitions.set(name, `${source.name} declares ${kind}.${name}, which Synod cannot store: ${why}`);
        }
      }
    }
    return definitions;
  };
  const workflows = validated("workflows", workflowSchema, (sent) => {
    const [workflow, atMost] = [workflowIn(sent), limits.requests.smallValueBytes];
    // No replica could decode a longer command `define`.
    if (utf8Length(workflowText(workflow)) > atMost) throw new Error(`its steps have more than ${atMost} bytes`);
    return workflow;
  });
  const schedules = validated("schedules", scheduleSchema, (sent, name) => {
    if (sent.run !== undefined) {
      const workflow = workflows.get(sent.run.workflow);
      if (typeof workflow !== "object")
        throw new Error(`run.workflow: no valid workflow ${sent.run.workflow} is declared`);
      if (sent.overlap === "replace" && sent.cleanUp === undefined && workflow.steps.some(isCleanUp))
        throw new Error(undecidedText(sent.run.workflow));
    }
    return setCommandIn(name, sent, clock());
  });
  return { workflows, schedules, isComplete: !answers.includes(null) };
}

function parsed<Sent>(schema: v.GenericSchema<unknown, Sent>, name: string, sent: unknown): Sent {
  if (!isQueueName(name)) throw new Error('a name consists of letters, digits, "_", "." and "-"');
  // `jobs()` sends this text in place of a definition that JSON cannot hold.
  if (typeof sent === "string") throw new Error(sent);
  if (typeof sent !== "object" || sent === null) throw new Error("it must be an object that has only JSON values");
  const found = readBy(schema, sent);
  if (!found.ok) throw new Error(faultText(found.fault, "the body"));
  return found.value;
}
