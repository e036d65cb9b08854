/** The button that sends the event for which a step of a run waits. Its dialog asks for the event's data. */
import type { VNode } from "preact";
import type { RunJson } from "../../../src/client/json-types.ts";
import { Action } from "../../parts/action.tsx";
import { Code } from "../../parts/inline.tsx";
import type { Body } from "../../state/api.ts";
import { path } from "../../state/names.ts";
import { changeBeforeEvent } from "./effects.ts";
import { readersOf } from "./steps.ts";

/** An empty field is a mistake, because a run takes an event only once, and a condition reads `null` as "no". */
function bodyOf(text: string): Body | string {
  if (text === "") return "Enter the data as JSON, or null for an event without data";
  try {
    JSON.parse(text);
  } catch (error) {
    return `The data is not valid JSON: ${(error as SyntaxError).message}`;
  }
  // The text is sent as it was typed, because parsing would round long numbers.
  return { headers: { "content-type": "application/json" }, body: `{"data":${text}}` };
}

/** Renders nothing unless the step waits for an event. */
export function SendEvent({ run, step }: { readonly run: RunJson; readonly step: string }): VNode | null {
  const event = run.definition?.[step]?.event;
  if (event === undefined || run.steps[step]?.state !== "running") return null;
  const fields = (
    <>
      <p>
        The data of the event <Code of={event} /> becomes the result of the step <Code of={step} />. The run then
        continues, and accepts no other data for this event.
      </p>
      {readersOf(run, step).map((sentence) => (
        <p class="muted">{sentence}</p>
      ))}
      <label>
        Data (JSON)
        <textarea name="data" class="code" rows={4} autocapitalize="off" spellcheck={false} />
      </label>
    </>
  );
  return (
    <Action
      label="Send the event"
      subject={run.id}
      request={{ method: "POST", path: path`/runs/${run.id}/events/${event}` }}
      form={{ fields, bodyOf: (field) => bodyOf(field("data").trim()) }}
      findChange={async ({ get, mayBeOwn }) =>
        changeBeforeEvent(run, await get<RunJson>(path`/runs/${run.id}`), step, mayBeOwn)
      }
      done="The event is sent"
    />
  );
}
