/** The button that starts a schedule outside its planned times. Its dialog says what the start cancels (SPEC J106). */
import type { VNode } from "preact";
import type { ScheduleJson } from "../../../src/client/json-types.ts";
import { Action } from "../../parts/action.tsx";
import { jsonBody, send } from "../../state/api.ts";
import { path } from "../../state/names.ts";
import { useResource } from "../../state/resource.ts";

export function StartNow({ of: { schedule, job, overlap, last } }: { readonly of: ScheduleJson }): VNode {
  const kind = job === undefined ? "run" : "job";
  const replaced = overlap === "replace" ? last : undefined;
  const { data: state } = useResource(`replaced ${replaced?.id}`, async (signal) => {
    if (replaced === undefined) return undefined;
    const at = path`/${kind}s/${replaced.id}`;
    return (await send<{ readonly state: string }>({ method: "GET", path: at }, signal)).state;
  });
  // The state is unknown while it loads, if the token may not read it, and if the job is no longer kept.
  const hasEnded = state !== undefined && state !== "waiting" && state !== "running";
  const cancelled = hasEnded ? undefined : replaced;
  return (
    <Action
      label="Start now"
      subject={schedule}
      kind={cancelled === undefined ? "primary" : "danger"}
      request={{
        method: "POST",
        path: path`/schedules/${schedule}/start`,
        ...jsonBody({ mayCancel: cancelled?.id ?? null }),
      }}
      question={
        <>
          Start the {kind} of {schedule} now, besides its planned times?{" "}
          {cancelled !== undefined && (
            <strong>
              This cancels the {kind} {cancelled.id}, {state ? `which is ${state}` : "unless it has ended"}.
            </strong>
          )}
        </>
      }
      done={job === undefined ? "The run has started" : "The job is added to its queue"}
    />
  );
}
