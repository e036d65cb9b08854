/** One job: its state, its attempts, its data and its result. */
import type { VNode } from "preact";
import type { JobChangedJson, JobJson, RunJson } from "../../../src/client/json-types.ts";
import { Action } from "../../parts/action.tsx";
import { Copy } from "../../parts/controls.tsx";
import { Code, Meter, State, Time } from "../../parts/inline.tsx";
import { Facts, Loaded, Panel } from "../../parts/panel.tsx";
import { JsonBlock } from "../../parts/value.tsx";
import { View } from "../../parts/view.tsx";
import { linkTo } from "../../state/address.ts";
import { path, type Name } from "../../state/names.ts";
import { useJson } from "../../state/resource.ts";
import { Attempts } from "./attempts.tsx";
import { cancellationText, restartText } from "./confirmations.ts";
import { effectOfCancelledJob } from "./effects.ts";
import { unlessStillIn } from "./expected-state.ts";
import { WaitingNotice } from "./waiting.tsx";

/** @param progress from 0 to 1. */
export const progressOf = (progress: number): VNode => (
  <span class="named">
    <Meter share={progress} tone="busy" />
    {Math.round(100 * progress)} %
  </span>
);

/** Loads the run only once the dialog is open. The sentence depends on its definition, which never changes. */
function EffectOnRun({ run, step }: { readonly run: string; readonly step: string }): VNode {
  const { data } = useJson<RunJson>(`${path`/runs/${run}`}?definition=true`, Infinity);
  return (
    <>
      It belongs to the run {run}. <strong>{effectOfCancelledJob(data, step)}</strong>
    </>
  );
}

export function JobAction({ job }: { readonly job: Pick<JobJson, "id" | "state" | "run" | "step"> }): VNode | null {
  const { id, state, run, step } = job;
  if (state === "done" || state === "cancelling") return null;
  if (state === "waiting" || state === "running") {
    const request = { method: "DELETE", path: path`/jobs/${id}` } as const;
    return (
      <Action
        label="Cancel job"
        subject={id}
        kind="danger"
        request={request}
        findChange={unlessStillIn(state, id, "cancel")}
        question={
          <>
            Cancel the job {id}? {run !== undefined && step !== undefined && <EffectOnRun run={run} step={step} />}
          </>
        }
        done={(json) => cancellationText("job", (json as JobChangedJson).state)}
      />
    );
  }
  if (run === undefined) {
    return (
      <Action
        label="Retry"
        subject={id}
        request={{ method: "POST", path: path`/jobs/${id}/retry` }}
        findChange={unlessStillIn(state, id, "start")}
        done={(json) => restartText(json as JobChangedJson, "will run again")}
      />
    );
  }
  // A job of a workflow run can only be retried by retrying the run.
  return (
    <a class="button" href={linkTo("runs", run, { step })}>
      Open run
    </a>
  );
}

/** A panel with a JSON value. Renders nothing if the value is missing or null. */
export const JsonPanel = ({ title, of }: { readonly title: string; readonly of: unknown }): VNode | null =>
  of === undefined || of === null ? null : (
    <Panel title={title} tools={<Copy label="Copy JSON" text={() => JSON.stringify(of)} />}>
      <JsonBlock of={of} />
    </Panel>
  );

export const timeIfAny = (at: number | undefined): VNode | undefined => (at === undefined ? at : <Time at={at} />);

/**
 * A retry sets `createdAt` to its own time, and keeps the earlier errors and attempts. A job that was cancelled before
 * its first attempt has neither, so its retry does not show. The view therefore never calls that time "Added".
 */
const wasRetried = ({ createdAt, errors = [], history = [] }: JobJson): boolean =>
  errors.some(({ at }) => at < createdAt) || history.some(({ endedAt = Infinity }) => endedAt < createdAt);

export function Job({ name }: { readonly name: Name }): VNode {
  const job = useJson<JobJson>(path`/jobs/${name}`, 2_000);
  const { data } = job;
  const [queue = ""] = name.text.split(":");
  return (
    <View
      title={name}
      above={[
        ["Queues", linkTo("queues")],
        [queue, linkTo("queues", queue)],
      ]}
      source={job}
      tools={data && <JobAction job={data} />}
    >
      <WaitingNotice of={data?.waiting} />
      <Panel title="Job">
        <Loaded from={job}>
          {(json) => (
            <Facts
              of={{
                State: <State state={json.state} />,
                Attempts: json.attempts,
                Priority: json.priority,
                Progress: json.progress !== undefined && progressOf(json.progress),
                Worker: typeof json.worker === "string" && <Code of={json.worker} />,
                Key: json.key && <Code of={json.key} />,
                Group: json.group && <Code of={json.group} />,
                Run: json.run && <Code of={json.run} href={linkTo("runs", json.run, { step: json.step })} />,
                [wasRetried(json) ? "Retried" : "Queued"]: <Time at={json.createdAt} />,
                Ready: timeIfAny(json.readyAt),
                Ended: timeIfAny(json.endedAt),
              }}
            />
          )}
        </Loaded>
      </Panel>
      <Attempts job={data} />
      <JsonPanel title="Data" of={data?.data} />
      <JsonPanel title="Checkpoint" of={data?.checkpoint} />
      <JsonPanel title="Result" of={data?.result} />
    </View>
  );
}
