/**
 * Buttons that send a write. Their dialogs ask for confirmation and show failures, one at a time. A dialog stays open
 * even if its button has disappeared. `state/double-click.ts` drops the second click of a double click.
 */
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import type { SynodError } from "../../src/client/error.ts";
import { useRefusal } from "../state/access.ts";
import { address } from "../state/address.ts";
import { failureOf, mayRepeat, write, type Body, type Request } from "../state/api.ts";
import { session } from "../state/settings.ts";
import { Shared, useShared } from "../state/shared.ts";
import { Button } from "./access.tsx";
import { announce } from "./announcer.tsx";
import { Dialog, Form } from "./controls.tsx";
import { Icon } from "./icon.tsx";
import { Code } from "./inline.tsx";
import { Problem } from "./problem.tsx";

interface Step {
  readonly label: string;
  /** The name of the key, job or other row that the button acts on. The dialog and each message show it. */
  readonly subject: string;
  readonly request: Request;
  /** Shown for confirmation before the request is sent. It names what will be lost or changed. */
  readonly question?: ComponentChildren;
  /** Asks for the body of the request. */
  readonly form?: {
    readonly fields: VNode;
    /** @returns the body, or what is wrong with the input. */
    readonly bodyOf: (field: (name: string) => string) => Body | string;
  };
  /** Announced after the success. A function gets the response, if the request can succeed without its usual effect. */
  readonly done: string | ((response: unknown) => string);
  readonly after?: (response: unknown) => void;
  readonly kind?: "primary" | "danger";
}

interface Prompt {
  readonly step: Step;
  /** Identifies the button, also after the view has rendered it again. */
  readonly id: string;
  readonly error: SynodError | null;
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

// These close all dialogs, because a request could otherwise go to another namespace, or with another token.
for (const state of [address, session]) state.listen(() => progress.update({ prompts: [] }));

async function perform({ step, id, error: shown }: Prompt, body: Body = {}): Promise<void> {
  if (progress.value.sending.includes(id)) return;
  progress.update({ sending: [...progress.value.sending, id] });
  const from = address.value;
  try {
    const response = await write({ ...step.request, ...body }, shown);
    close(id);
    announce(`${step.subject}: ${typeof step.done === "string" ? step.done : step.done(response)}`);
    if (address.value === from) step.after?.(response);
  } catch (thrown) {
    const error = failureOf(thrown);
    if (address.value !== from) announce(`${step.subject}: ${step.label} failed: ${error.message}`);
    else if (session.value.refusal === null) show({ step, id, error });
  } finally {
    progress.update({ sending: progress.value.sending.filter((other) => other !== id) });
  }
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
      onClick={() => begin({ step, id, error: null })}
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
  const { step, id, error } = prompt;
  const [mistake, setMistake] = useState<string | null>(null);
  // The user can correct a form that the server has refused.
  const maySend = error === null || mayRepeat(error) || step.form !== undefined;
  const submit = (field: (name: string) => string): void => {
    const body = step.form?.bodyOf(field);
    if (typeof body === "string") return setMistake(body);
    setMistake(null);
    void perform(prompt, body);
  };
  return (
    <Dialog title={step.label} close={() => close(id)}>
      <Form class="fields" submit={submit}>
        {error === null && step.question !== undefined && <p>{step.question}</p>}
        {step.form?.fields}
        {mistake !== null && (
          <p class="notice bad" role="alert">
            <Icon name="bad" />
            {mistake}. Nothing was sent.
          </p>
        )}
        {error !== null && <Problem error={error} isWrite />}
        <p class="muted">
          For <Code of={step.subject} />
          {!step.request.path.startsWith("/tokens/") && [" in the namespace ", <Code of={address.value.namespace} />]}
        </p>
        <div class="buttons">
          <button type="button" onClick={() => close(id)}>
            {error === null && !isSending ? "Back" : "Close"}
          </button>
          {maySend && (
            <button class={`primary ${step.kind ?? ""}`} aria-disabled={isSending}>
              {mayRepeat(error) ? "Retry" : step.label}
            </button>
          )}
        </div>
      </Form>
    </Dialog>
  );
}
