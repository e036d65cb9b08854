/** Explains a failed request: what happened, its code, and whether a write took effect. */
import type { ComponentChildren, VNode } from "preact";
import type { SynodError } from "../../src/client/error.ts";
import { address, linkTo } from "../state/address.ts";
import { capitalized } from "../state/format.ts";
import { Icon } from "./icon.tsx";
import { Code, Time } from "./inline.tsx";

function titleOf({ status, code, outcome }: SynodError, isWrite: boolean): string {
  if (status === 403) return "Not allowed";
  if (code === "precondition-failed") return "It has changed meanwhile";
  if (status === 404) return "Not found";
  if (code === "network" || code === "deadline") return "Synod is unreachable";
  if (code === "no-quorum") return "No majority answered";
  return isWrite && (outcome ?? "not-applied") !== "not-applied"
    ? "The request has met an error"
    : "The request failed";
}

/** The server's message, unless that advises a request which the console cannot send. */
function messageOf({ code, message, details: { to } }: SynodError): ComponentChildren {
  if (code === "prefix-moved" && typeof to === "string") {
    const { view, name, query } = address.value;
    return ["The keys have moved to the namespace ", <Code of={to} href={linkTo(view, name, { ...query, ns: to })} />];
  }
  if (code === "token-exists") return "A token with this name exists";
  return message.startsWith("http") ? message : capitalized(message);
}

const outcomes = {
  "not-applied": "Nothing was changed.",
  unknown: "The change may or may not have been applied.",
  applied: "The change was applied.",
};

export interface Wording {
  readonly title?: string;
  readonly message: string;
}

interface Props {
  readonly error: SynodError;
  readonly isWrite?: boolean;
  /** When the stale data below this error was loaded, in ms since 1970. */
  readonly at?: number | undefined;
  /** Replaces the title, and the sentence about a write's outcome. */
  readonly title?: ComponentChildren;
  readonly wording?: Wording | undefined;
  readonly advice?: ComponentChildren;
  readonly retry?: (() => void) | undefined;
  readonly close?: () => void;
}

export function Problem({ error, isWrite = false, at, title, wording, advice, retry, close }: Props): VNode {
  const { status, code, outcome = "not-applied" } = error;
  const isFinal = status === 403 || status === 404;
  // An earlier request of the same user may have created the token.
  const hasOutcome = isWrite && code !== "token-exists";
  return (
    <div class={`notice problem ${isFinal ? "off" : "bad"}`} role={isWrite ? "alert" : undefined}>
      <Icon name={status === 403 ? "lock" : isFinal ? "off" : "bad"} />
      <div>
        <strong>{title ?? wording?.title ?? titleOf(error, isWrite)}</strong>
        <p>
          {wording?.message ?? messageOf(error)}. {hasOutcome && title === undefined && outcomes[outcome]}
        </p>
        {Boolean(advice) && <p>{advice}</p>}
        {at !== undefined && (
          <p>
            The data below is from <Time at={at} relative={false} />
          </p>
        )}
        <p class="code">
          {[status || null, code, hasOutcome ? `outcome: ${outcome}` : null].filter(Boolean).join(" · ")}
        </p>
      </div>
      {retry !== undefined && !isFinal && <button onClick={retry}>Retry</button>}
      {close !== undefined && <button onClick={close}>Close</button>}
    </div>
  );
}
