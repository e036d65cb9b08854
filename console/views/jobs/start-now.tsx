/** The button that starts a schedule outside its planned times. Its dialog says what the start cancels (SPEC J106, J108). */
import type { VNode } from "preact";
import type { JobJson, RunJson, ScheduleJson } from "../../../src/client/json-types.ts";
import { Action } from "../../parts/action.tsx";
import { jsonBody, send } from "../../state/api.ts";
import { path } from "../../state/names.ts";
import { useResource } from "../../state/resource.ts";
import type { Check } from "../../state/writes.ts";
import { changeOfSchedule, effectOnReplacedRun, phaseOf } from "./effects.ts";

export function StartNow({ of: seen }: { readonly of: ScheduleJson }): VNode {
  const { schedule, job, overlap, last, cleanUp = false } = seen;
  const kind = job === undefined ? "run" : "job";
  const replaced = overlap === "replace" ? last : undefined;
  const at = replaced && `${path`/${kind}s/${replaced.id}`}${kind === "run" ? "?definition=true" : ""}`;
  const { data } = useResource(`replaced ${at}`, async (signal) =>
    at === undefined ? undefined : send<JobJson | RunJson>({ method: "GET", path: at }, signal),
  );
  const [state, run] = [data?.state, data !== undefined && "steps" in data ? data : undefined];
  // The state is unknown while it loads, if the token may not read it, and if the job is no longer kept.
  const hasEnded = state !== undefined && state !== "waiting" && state !== "running";
  const cancelled = hasEnded ? undefined : replaced;

  /** The server refuses to cancel another job or run than the named one. It does not compare anything else. */
  async function findChange({ get, find }: Check): Promise<string | null> {
    const change = changeOfSchedule(seen, await get<ScheduleJson>(path`/schedules/${schedule}`));
    if (change !== null || cleanUp || at === undefined || run === undefined || phaseOf(run) !== "running")
      return change;
    const now = await find<RunJson>(at);
    const hasBegun = now !== null && phaseOf(now) === "cleaning up";
    return hasBegun ? `the run ${run.id} has begun its clean-up, which this start would stop` : null;
  }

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
      findChange={findChange}
      question={
        <>
          Start the {kind} of {schedule} now, besides its planned times?{" "}
          {cancelled !== undefined && (
            <strong>
              This cancels the {kind} {cancelled.id}, {state ? `which is ${state}` : "unless it has ended"}.{" "}
              {kind === "run" && effectOnReplacedRun(run, cleanUp)}
            </strong>
          )}
        </>
      }
      done={job === undefined ? "The run has started" : "The job is added to its queue"}
    />
  );
}
