/**
 * Buttons that send a write. They share one dialog, which asks for confirmation and shows failures. The dialog stays
 * open even if the button has disappeared.
 */
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import type { SynodError } from "../../src/client/error.ts";
import { useRefusal } from "../state/access.ts";
import { address } from "../state/address.ts";
import { failureOf, write, type Body, type Request } from "../state/api.ts";
import { Shared, useShared } from "../state/shared.ts";
import { Button } from "./access.tsx";
import { announce } from "./announcer.tsx";
import { Dialog, Form } from "./controls.tsx";
import { Icon } from "./icon.tsx";
import { Code } from "./inline.tsx";
import { Problem } from "./problem.tsx";

interface Step {
  readonly label: string;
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

interface Progress {
  /** Null while no dialog is open. */
  readonly step: Step | null;
  readonly error: SynodError | null;
  readonly isSending: boolean;
}

const progress = new Shared<Progress>({ step: null, error: null, isSending: false });
const close = (): void => progress.update({ step: null, error: null });
// Navigation closes the dialog, because its request could otherwise go to another namespace.
address.listen(close);

async function perform(step: Step, body: Body = {}): Promise<void> {
  if (progress.value.isSending) return;
  progress.update({ isSending: true });
  const from = address.value;
  try {
    const response = await write({ ...step.request, ...body });
    close();
    announce(typeof step.done === "string" ? step.done : step.done(response));
    if (address.value === from) step.after?.(response);
  } catch (thrown) {
    const error = failureOf(thrown);
    if (address.value !== from) announce(`${step.label} failed: ${error.message}`);
    else if (error.status === 401) close();
    else progress.update({ step, error });
  } finally {
    progress.update({ isSending: false });
  }
}

function begin(step: Step): void {
  // One request at a time: the pending response would close this step's dialog, or replace it with its own error.
  if (progress.value.isSending) return;
  if (step.question === undefined && step.form === undefined) void perform(step);
  else progress.update({ step });
}

export const Action = (step: Step): VNode => (
  <Button
    class={step.kind}
    refusal={useRefusal(step.label, step.request)}
    isBusy={useShared(progress).isSending}
    onClick={() => begin(step)}
  >
    {step.label}
  </Button>
);

export function ActionDialog(): VNode | null {
  const { step, ...rest } = useShared(progress);
  return step && <OpenDialog step={step} {...rest} />;
}

function OpenDialog({ step, error, isSending }: Progress & { readonly step: Step }): VNode {
  const [mistake, setMistake] = useState<string | null>(null);
  const mayRepeat = error !== null && (error.retryable || error.outcome === "unknown");
  // The user can correct a form that the server has refused.
  const maySend = error === null || mayRepeat || step.form !== undefined;
  const submit = (field: (name: string) => string): void => {
    const body = step.form?.bodyOf(field);
    if (typeof body === "string") return setMistake(body);
    setMistake(null);
    void perform(step, body);
  };
  return (
    <Dialog title={step.label} close={close}>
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
        {!step.request.path.startsWith("/tokens/") && (
          <p class="muted">
            In the namespace <Code of={address.value.namespace} />
          </p>
        )}
        <div class="buttons">
          <button type="button" onClick={close}>
            {error === null && !isSending ? "Back" : "Close"}
          </button>
          {maySend && (
            <button class={`primary ${step.kind ?? ""}`} aria-disabled={isSending}>
              {mayRepeat ? "Retry" : step.label}
            </button>
          )}
        </div>
      </Form>
    </Dialog>
  );
}
