/**
 * Buttons that send a write. Their dialogs ask for confirmation and show failures, one at a time. A dialog stays open
 * even if its button has disappeared. `state/double-click.ts` drops the second click of a double click.
 */
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { useRefusal } from "../state/access.ts";
import { address } from "../state/address.ts";
import type { Body } from "../state/api.ts";
import { session } from "../state/settings.ts";
import { Shared, useShared } from "../state/shared.ts";
import { foundChange, mayRepeat } from "../state/writes.ts";
import { Button } from "./access.tsx";
import { Dialog, Form } from "./controls.tsx";
import { Icon } from "./icon.tsx";
import { attempt, FailureNotice, keepIfUnknown, keepNotice, Subject, type Failure, type Intent } from "./outcomes.tsx";

interface Step extends Intent {
  /** Shown for confirmation before the request is sent. It names what will be lost or changed. */
  readonly question?: ComponentChildren;
  /** Asks for the body of the request. */
  readonly form?: {
    readonly fields: VNode;
    /** @returns the body, or what is wrong with the input. */
    readonly bodyOf: (field: (name: string) => string, doubtedBodies: readonly string[]) => Body | string;
  };
  readonly after?: () => void;
  readonly kind?: "primary" | "danger";
}

interface Prompt {
  readonly step: Step;
  /** Identifies the button, also after the view has rendered it again. */
  readonly id: string;
  readonly failure: Failure | null;
}

interface Progress {
  /** The first is shown. A write that fails while another dialog is open waits behind it. */
  readonly prompts: readonly Prompt[];
  /** The ids of the buttons whose requests are under way. */
  readonly sending: readonly string[];
}

const progress = new Shared<Progress>({ prompts: [], sending: [] });

const close = (id: string): void => progress.update({ prompts: progress.value.prompts.filter((one) => one.id !== id) });

function show(prompt: Prompt): void {
  const { prompts } = progress.value;
  const at = prompts.findIndex(({ id }) => id === prompt.id);
  progress.update({ prompts: at < 0 ? [...prompts, prompt] : prompts.with(at, prompt) });
}

/** Closes all dialogs, because a request could otherwise go to another namespace, or with another token. */
function closeAll(): void {
  const { prompts, sending } = progress.value;
  progress.update({ prompts: [] });
  for (const [at, { id, failure }] of prompts.entries()) {
    if (sending.includes(id) || failure === null) continue;
    // The user has seen only the first.
    if (at === 0) keepIfUnknown(failure);
    else keepNotice(failure);
  }
}

for (const state of [address, session]) state.listen(closeAll);

/** The bodies of a dialog's attempts that may have been applied. The user may have edited the form between them. */
function doubtedBodiesOf({ failure }: Prompt): readonly string[] {
  if (failure?.error.outcome !== "unknown") return [];
  const { doubtedBodies = [], request } = failure.intent;
  return typeof request.body === "string" ? [...new Set([...doubtedBodies, request.body])] : doubtedBodies;
}

async function perform(prompt: Prompt, body: Body = {}): Promise<void> {
  const { step, id, failure } = prompt;
  if (progress.value.sending.includes(id)) return;
  progress.update({ sending: [...progress.value.sending, id] });
  const from = [address.value, session.value];
  const result = await attempt(
    { ...step, request: { ...step.request, ...body }, doubtedBodies: doubtedBodiesOf(prompt) },
    failure,
  );
  progress.update({ sending: progress.value.sending.filter((other) => other !== id) });

  const isInView = from[0] === address.value && from[1] === session.value;
  // A form that the user has closed has lost its fields, so it could not repeat the write.
  const hasLostForm = step.form !== undefined && progress.value.prompts.every((one) => one.id !== id);
  if (!("failure" in result)) {
    close(id);
    if (isInView) step.after?.();
  } else if (isInView && !hasLostForm) show({ step, id, failure: result.failure });
  else keepNotice(result.failure);
}

function begin(prompt: Prompt): void {
  const { step, id } = prompt;
  if (step.question === undefined && step.form === undefined) void perform(prompt);
  else if (!progress.value.sending.includes(id)) show(prompt);
}

export function Action(step: Step): VNode {
  const id = JSON.stringify([address.value.namespace, step.label, step.subject, step.request.path]);
  return (
    <Button
      class={step.kind}
      refusal={useRefusal(step.label, step.request)}
      isBusy={useShared(progress).sending.includes(id)}
      onClick={() => begin({ step, id, failure: null })}
    >
      {step.label}
    </Button>
  );
}

export function ActionDialog(): VNode | null {
  const { prompts, sending } = useShared(progress);
  const [prompt] = prompts;
  return prompt ? <OpenDialog key={prompt.id} prompt={prompt} isSending={sending.includes(prompt.id)} /> : null;
}

function OpenDialog({ prompt, isSending }: { readonly prompt: Prompt; readonly isSending: boolean }): VNode {
  const { step, id, failure } = prompt;
  const error = failure?.error;
  const [mistake, setMistake] = useState<string | null>(null);
  // The user can correct a form that the server has refused.
  const maySend = failure === null || mayRepeat(error) || foundChange(error) || step.form !== undefined;
  const submit = (field: (name: string) => string): void => {
    const body = step.form?.bodyOf(field, doubtedBodiesOf(prompt));
    if (typeof body === "string") return setMistake(body);
    setMistake(null);
    void perform(prompt, body);
  };
  return (
    <Dialog title={step.label} close={() => close(id)}>
      <Form class="fields" submit={submit}>
        {(failure === null || foundChange(error)) && step.question !== undefined && <p>{step.question}</p>}
        {step.form?.fields}
        {mistake !== null && (
          <p class="notice bad" role="alert">
            <Icon name="bad" />
            {mistake}. Nothing was sent.
          </p>
        )}
        {failure !== null && <FailureNotice of={failure} />}
        <p class="muted">
          For <Subject intent={step} namespace={address.value.namespace} />
        </p>
        <div class="buttons">
          <button type="button" onClick={() => close(id)}>
            {failure === null && !isSending ? "Back" : "Close"}
          </button>
          {maySend && (
            <button class={`primary ${step.kind ?? ""}`} aria-disabled={isSending}>
              {foundChange(error) ? `${step.label} anyway` : mayRepeat(error) ? "Retry" : step.label}
            </button>
          )}
        </div>
      </Form>
    </Dialog>
  );
}
