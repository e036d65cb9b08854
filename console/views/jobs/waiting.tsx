/** Why a job, a queue or a run waits. The words are the server's, so the API and the command say the same. */
import type { ComponentChildren, VNode } from "preact";
import type { JobChangedJson, WaitingJson } from "../../../src/client/json-types.ts";
import { Action } from "../../parts/action.tsx";
import { Icon } from "../../parts/icon.tsx";
import { Badge, type Tone } from "../../parts/inline.tsx";
import { address, linkTo } from "../../state/address.ts";
import { commandIn, relativeText, timeText } from "../../state/format.ts";
import { path } from "../../state/names.ts";
import { settings } from "../../state/settings.ts";
import { restartText } from "./confirmations.ts";
import { unlessStillIn } from "./expected-state.ts";

interface Props {
  readonly of: WaitingJson | undefined;
}

function toneOf({ reason, stalled }: WaitingJson): Tone {
  if (stalled === true || reason === "no-worker" || reason === "backoff") return "warn";
  return reason === "running" ? "busy" : "idle";
}

/** The message, with its time in the chosen zone and relative to now. */
function wordsOf({ message, since, until = since }: WaitingJson): string {
  if (until === undefined) return message;
  const shown = `${timeText(until, settings.value.zone)} (${relativeText(until, Date.now())})`;
  return message.replace(timeText(until, "utc"), shown);
}

/** The kind of reason, for a cell of a table. */
export const Reason = ({ of }: Props): VNode | null =>
  of === undefined ? null : (
    <span title={wordsOf(of)}>
      <Badge tone={toneOf(of)}>{of.reason.replace("-", " ")}</Badge>
    </span>
  );

export const Why = ({ of }: Props): VNode | null =>
  of === undefined ? null : <bdi class={toneOf(of) === "warn" ? "why" : "why muted"}>{wordsOf(of)}</bdi>;

/** The reason at the top of a page, with the ways to end the wait. */
export function WaitingNotice({ of, tools }: Props & { readonly tools?: ComponentChildren }): VNode | null {
  if (of === undefined) return null;
  const { reason, queue, job } = of;
  const { view, name, namespace } = address.value;
  const isElsewhere = queue !== undefined && view !== "queues" && reason !== "job";
  return (
    <div class={`notice waiting ${toneOf(of)}`}>
      <Icon name={toneOf(of)} />
      <div>
        <bdi>{wordsOf(of)}</bdi>
        {reason === "no-worker" && of.lacksHandler !== true && (
          <p class="muted">
            Start a worker with <code>synod.work("{queue}", …)</code> or{" "}
            <code>{commandIn(namespace, `synod work ${queue} -- COMMAND`)}</code>.
          </p>
        )}
      </div>
      <span class="tools">
        {tools}
        {reason === "backoff" && job !== undefined && (
          <Action
            label="Try now"
            subject={job}
            request={{ method: "POST", path: path`/jobs/${job}/retry` }}
            findChange={unlessStillIn("waiting", job, "start")}
            done={(json) => restartText(json as JobChangedJson, "is ready")}
          />
        )}
        {reason === "delay" && job !== undefined && (
          <Action
            label="Run now"
            subject={job}
            request={{ method: "POST", path: path`/jobs/${job}/promote` }}
            findChange={unlessStillIn("waiting", job, "start")}
            question={`Run the job ${job} now?`}
            done={(json) => restartText(json as JobChangedJson, "starts as soon as it can")}
          />
        )}
        {job !== undefined && job !== name?.text && (
          <a class="button" href={linkTo("jobs", job)}>
            Open job
          </a>
        )}
        {isElsewhere && (
          <a class="button" href={linkTo("queues", queue)}>
            Open queue
          </a>
        )}
      </span>
    </div>
  );
}
