/** Explains a failed request: what happened, its code, and whether a write took effect. */
import type { ComponentChildren, VNode } from "preact";
import type { SynodError } from "../../src/client/error.ts";
import { address, linkTo } from "../state/address.ts";
import { capitalized } from "../state/format.ts";
import { Icon } from "./icon.tsx";
import { Code, Time } from "./inline.tsx";

function titleOf({ status, code }: SynodError): string {
  if (status === 403) return "Not allowed";
  if (code === "precondition-failed") return "The store has another version";
  if (status === 404) return "Not found";
  if (code === "network" || code === "deadline") return "Synod is unreachable";
  return code === "no-quorum" ? "No majority answered" : "The request failed";
}

/** The server's message, unless that advises a request which the console cannot send. */
function messageOf({ code, message, details: { to } }: SynodError): ComponentChildren {
  if (code === "prefix-moved" && typeof to === "string") {
    const { view, name, query } = address.value;
    return ["The keys have moved to the namespace ", <Code of={to} href={linkTo(view, name, { ...query, ns: to })} />];
  }
  return message.startsWith("http") ? message : capitalized(message);
}

const outcomes = {
  "not-applied": "Nothing was changed.",
  unknown: "The change may or may not have been applied.",
  applied: "The change was applied.",
};

interface Props {
  readonly error: SynodError;
  readonly isWrite?: boolean;
  /** When the stale data below this error was loaded, in ms since 1970. */
  readonly at?: number | undefined;
  readonly retry?: (() => void) | undefined;
}

export function Problem({ error, isWrite = false, at, retry }: Props): VNode {
  const { status, code, outcome = "not-applied" } = error;
  const isFinal = status === 403 || status === 404;
  return (
    <div class={`notice problem ${isFinal ? "off" : "bad"}`} role={isWrite ? "alert" : undefined}>
      <Icon name={status === 403 ? "lock" : isFinal ? "off" : "bad"} />
      <div>
        <strong>{titleOf(error)}</strong>
        <p>
          {messageOf(error)}. {isWrite && outcomes[outcome]}
        </p>
        {at !== undefined && (
          <p>
            The data below is from <Time at={at} relative={false} />
          </p>
        )}
        <p class="code">{[status || null, code, isWrite ? `outcome: ${outcome}` : null].filter(Boolean).join(" · ")}</p>
      </div>
      {retry !== undefined && !isFinal && <button onClick={retry}>Retry</button>}
    </div>
  );
}
