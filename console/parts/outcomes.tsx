/**
 * Puts the outcome of each write into words. A view shows a failure beside its form or button. If the user has gone on,
 * the failure becomes a notice, which every view shows until the user closes it.
 */
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { SynodError } from "../../src/client/error.ts";
import { address } from "../state/address.ts";
import { failureOf } from "../state/api.ts";
import { owner } from "../state/owner.ts";
import { showSecretOf } from "../state/secrets.ts";
import { session } from "../state/settings.ts";
import { Shared, useShared } from "../state/shared.ts";
import { write, type Write } from "../state/writes.ts";
import { announce } from "./announcer.tsx";
import { Icon } from "./icon.tsx";
import { Code } from "./inline.tsx";
import { Problem, type Wording } from "./problem.tsx";

export interface Intent extends Write {
  /** The label of the button. */
  readonly label: string;
  /** The name of the key, job or other row that the write acts on. Each message has it. */
  readonly subject: string;
  /** Announced after the success. A function gets the response, if the request can succeed without its usual effect. */
  readonly done: string | ((response: unknown) => string);
  /** The response has the only copy of a token's secret. */
  readonly returnsSecret?: true;
  /** Runs after the success, wherever the user is by then. */
  readonly onResponse?: (response: unknown) => void;
  /** Replaces words of the server that do not fit the form. */
  readonly wordingOf?: (error: SynodError) => Wording | undefined;
  /** What the user can do after a failure. */
  readonly adviceFor?: (error: SynodError) => ComponentChildren;
}

export interface Failure {
  readonly intent: Intent;
  readonly error: SynodError;
  /** The view in which the write began. */
  readonly link: string;
  readonly namespace: string;
  readonly owner: string | null;
}

export type Result = { readonly response: unknown } | { readonly failure: Failure };

/** Sends a write, and announces its success. The caller must show a failure, or pass it to `keepNotice`. */
export async function attempt(intent: Intent, shown: Failure | null): Promise<Result> {
  const origin = { intent, link: location.hash || "#/", namespace: address.value.namespace, owner: owner.value.id };
  const sent = write(intent, shown?.error);
  if (intent.returnsSecret === true) void showSecretOf(sent);
  return sent.then(
    (response) => {
      intent.onResponse?.(response);
      announce(`${intent.subject}: ${typeof intent.done === "string" ? intent.done : intent.done(response)}`);
      return { response };
    },
    (thrown: unknown) => ({ failure: { ...origin, error: failureOf(thrown) } }),
  );
}

const verdicts = {
  "not-applied": "was not applied",
  unknown: "may or may not have been applied",
  applied: "was applied",
};

const verdictOf = ({ intent, error }: Failure): string => `${intent.label} ${verdicts[error.outcome ?? "not-applied"]}`;

const notices = new Shared<{ readonly failures: readonly Failure[] }>({ failures: [] });

// A sign-out drops the notices too, so no question holds up its reload.
owner.listen(() => notices.update({ failures: [] }));

addEventListener("beforeunload", (event) => {
  if (notices.value.failures.some(({ error }) => error.outcome === "unknown")) event.preventDefault();
});

export function keepNotice(failure: Failure): void {
  if (failure.owner !== owner.value.id) return;
  notices.update({ failures: [...notices.value.failures, failure] });
  if (session.value.refusal === null) announce(`${failure.intent.subject}: ${verdictOf(failure)}`);
}

/** For a failure that the user has seen, and that leaves the page although the user has not closed it. */
export function keepIfUnknown(failure: Failure | null): void {
  if (failure?.error.outcome === "unknown") keepNotice(failure);
}

export const FailureNotice = ({ of: { intent, error } }: { readonly of: Failure }): VNode => (
  <Problem error={error} isWrite wording={intent.wordingOf?.(error)} advice={intent.adviceFor?.(error)} />
);

/** Names the namespace, unless the write concerns none. */
export const Subject = ({
  intent,
  namespace,
  link,
}: Pick<Failure, "intent" | "namespace"> & { readonly link?: string }): VNode => (
  <>
    <Code of={intent.subject} href={link} />
    {!/^\/(tokens|_local)\b/.test(intent.request.path) && [" in the namespace ", <Code of={namespace} />]}
  </>
);

/** For the sign-in form, which anybody may see. It names nothing that the token has read. */
export function BriefNotices(): VNode {
  return (
    <>
      {useShared(notices).failures.map((failure) => (
        <p class="notice warn">
          <Icon name="warn" />
          Your last {verdictOf(failure)}.
        </p>
      ))}
    </>
  );
}

export function Notices(): VNode {
  const { failures } = useShared(notices);
  return (
    <>
      {failures.map((failure) => (
        <Problem
          key={failure}
          error={failure.error}
          isWrite
          title={[verdictOf(failure), ": ", <Subject {...failure} />]}
          wording={failure.intent.wordingOf?.(failure.error)}
          advice={failure.intent.adviceFor?.(failure.error)}
          close={() => notices.update({ failures: notices.value.failures.filter((one) => one !== failure) })}
        />
      ))}
    </>
  );
}

interface Writer {
  readonly isSending: boolean;
  /** The failure of the last write, for `FailureNotice`. */
  readonly failure: Failure | null;
  /** @returns null while another write is under way. `isShown` is false if the form has gone meanwhile. */
  readonly submit: (intent: Intent) => Promise<(Result & { readonly isShown: boolean }) | null>;
}

/** The writes of a form. They outlive it. */
export function useWriter(): Writer {
  const state = useRef({ isSending: false, failure: null as Failure | null, isShown: true }).current;
  const [, render] = useState({});
  useLayoutEffect(
    () => () => {
      state.isShown = false;
      if (!state.isSending) keepIfUnknown(state.failure);
    },
    [],
  );

  async function submit(intent: Intent): ReturnType<Writer["submit"]> {
    if (state.isSending) return null;
    if (state.failure?.intent.subject !== intent.subject) {
      keepIfUnknown(state.failure);
      state.failure = null;
    }
    state.isSending = true;
    render({});
    const result = await attempt(intent, state.failure);
    const failure = "failure" in result ? result.failure : null;
    // The sign-in form hides the view.
    const isVisible = state.isShown && session.value.refusal === null;
    if (failure !== null && !isVisible) keepNotice(failure);
    Object.assign(state, { isSending: false, failure: isVisible ? failure : null });
    render({});
    return { ...result, isShown: state.isShown };
  }
  return { isSending: state.isSending, failure: state.failure, submit };
}
