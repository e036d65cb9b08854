/**
 * Edits a value. Each write is conditional on the version that the user has seen. After a conflict the other version
 * appears beside the user's. Bytes that a text field would change are edited as hexadecimal digits.
 */
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { invalid, type SynodError } from "../../../src/client/error.ts";
import { visibleLines } from "../../../src/support/text/visible.ts";
import { Clipped } from "../../parts/clipped.tsx";
import { Form } from "../../parts/controls.tsx";
import { FailureNotice, useWriter } from "../../parts/outcomes.tsx";
import { Empty } from "../../parts/panel.tsx";
import { Problem } from "../../parts/problem.tsx";
import { shownBytes, Value } from "../../parts/value.tsx";
import { useDraft } from "../../state/drafts.ts";
import { bytesOfHex, bytesText, hexText, indented, plainText } from "../../state/format.ts";
import type { Name } from "../../state/names.ts";
import { mayRepeat } from "../../state/writes.ts";
import { putRequest, readKey, type Stored } from "./entry.ts";

/** The API's limit. A larger file is refused before it is read. */
const maxValueBytes = 1536 * 1024;

type Draft =
  | { readonly form: "text"; readonly text: string; readonly lineEnd: string }
  | { readonly form: "hex"; readonly text: string }
  | { readonly form: "large"; readonly bytes: Uint8Array };

function draftOf(bytes: Uint8Array): Draft {
  if (bytes.length > shownBytes) return { form: "large", bytes };
  const text = plainText(bytes);
  if (text === null) return { form: "hex", text: hexText(bytes) };
  return { form: "text", text: text.replaceAll("\r", ""), lineEnd: text.includes("\r") ? "\r\n" : "\n" };
}

/** @returns null if the digits are not hexadecimal pairs. */
function bytesOf(draft: Draft): Uint8Array | null {
  if (draft.form === "large") return draft.bytes;
  if (draft.form === "hex") return bytesOfHex(draft.text);
  return new TextEncoder().encode(draft.text.replaceAll("\n", draft.lineEnd));
}

/** The key is no longer as the user has seen it. A key goes with its lease. */
const conflictCodes: readonly string[] = ["precondition-failed", "lease-not-found"];

const nameIsTaken = { title: "The name is taken", message: "A key with this name exists already" };

const looksLikeJson = (draft: Draft): boolean => draft.form === "text" && /^\s*[{[]/.test(draft.text);

/** An edit that is not saved. */
export interface Edit {
  readonly name: Name;
  readonly over: Stored | null;
  readonly draft: Draft;
}

interface Props {
  readonly name: Name;
  /** The version that the user began with. Null for a new key. */
  readonly over: Stored | null;
  readonly saved: () => void;
  readonly cancel: () => void;
  /** More form fields, shown above the value. */
  readonly children?: ComponentChildren;
}

export function Editor({ name, over, saved, cancel, children }: Props): VNode {
  const [edit, setEdit, dropSaved] = useDraft<Edit>();
  const [first] = useState(() => ({ name, draft: draftOf(over?.bytes ?? new Uint8Array()) }));
  const { draft } = edit ?? first;
  const setDraft = (next: Draft): void => setEdit({ name, over, draft: next });
  useLayoutEffect(() => {
    if (name.encoded !== (edit ?? first).name.encoded) setDraft(draft);
  }, [name.encoded]);
  const { isSending, failure, submit } = useWriter();
  const error = failure?.error;
  const [mistake, setMistake] = useState<SynodError | null>(null);
  const [found, setFound] = useState<{ readonly key: string; readonly other: Stored | null } | null>(null);
  const fields = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => fields.current?.querySelector<HTMLElement>("input, textarea")?.focus(), [found]);
  const conflict = found?.key === name.encoded ? found : null;

  async function save(seen: Stored | null): Promise<void> {
    const bytes = bytesOf(draft);
    setMistake(bytes === null ? invalid("the value must have two hexadecimal digits for each byte") : null);
    if (bytes === null) return;
    const request = putRequest(name, bytes, seen);
    const sent = await submit({
      label: "Save",
      subject: name.text,
      request,
      done: "The value is saved",
      wordingOf: ({ code }) => (seen === null && code === "precondition-failed" ? nameIsTaken : undefined),
    });
    if (sent === null) return;
    if (!("failure" in sent)) {
      dropSaved();
      if (sent.isShown) saved();
    } else if (sent.isShown && conflictCodes.includes(sent.failure.error.code)) {
      // If this read fails, the next save meets the same conflict.
      const other = await readKey(name, new AbortController().signal).catch(() => undefined);
      if (other !== undefined) setFound({ key: name.encoded, other });
    }
  }

  async function load(input: HTMLInputElement): Promise<void> {
    const file = input.files?.[0];
    // Clears the input, because the browser sends no event if the same file is chosen twice.
    input.value = "";
    if (file === undefined) return;
    if (file.size > maxValueBytes) {
      return setMistake(
        invalid(`the file "${file.name}" is larger than the ${bytesText(maxValueBytes)} that a value may have`),
      );
    }
    setDraft(draftOf(new Uint8Array(await file.arrayBuffer())));
    setMistake(null);
  }

  function discard(): void {
    setEdit(undefined);
    cancel();
  }

  const label = `${conflict === null ? "Value" : "Your value"}${draft.form === "hex" ? " in hex" : ""}`;
  return (
    <Form class="form" submit={() => void save(over)}>
      <div ref={fields} class="fields">
        {children}
        {mistake !== null && <Problem error={mistake} isWrite />}
        {failure !== null && <FailureNotice of={failure} />}
        <div class="sides">
          {draft.form === "large" ? (
            <p>
              The value has {bytesText(draft.bytes.length)}, which is too much for this field. Replace it with a file.
            </p>
          ) : (
            <label>
              {label}
              <textarea
                rows={12}
                value={draft.text}
                readOnly={isSending}
                autocapitalize="off"
                spellcheck={false}
                onInput={({ currentTarget }) => setDraft({ ...draft, text: currentTarget.value })}
              />
            </label>
          )}
          {conflict !== null && <Other title="Stored now" name={name} stored={conflict.other} />}
          {conflict === null && over !== null && mayRepeat(error) && (
            <Other title="Last read" name={name} stored={over} />
          )}
        </div>
      </div>
      {draft.form === "text" && looksLikeJson(draft) && indented(draft.text) === null && (
        <p class="muted">This is not valid JSON. It is saved as it is.</p>
      )}
      {draft.form === "text" && visibleLines(draft.text) !== draft.text && (
        <p class="muted">
          This text has invisible characters, which are saved with it: <Clipped class="code" text={draft.text} />
        </p>
      )}
      <div class="buttons">
        <label class="button file first">
          Load a file
          <input
            type="file"
            class="unseen"
            disabled={isSending}
            onChange={({ currentTarget }) => void load(currentTarget)}
          />
        </label>
        <button type="button" onClick={discard}>
          Cancel
        </button>
        {conflict === null && (
          <button class="primary" aria-disabled={isSending}>
            {mayRepeat(error) ? "Retry" : "Save"}
          </button>
        )}
        {/* Replaces Save. A second Enter must not trigger this button. */}
        {conflict !== null && (
          <button
            type="button"
            class="primary danger"
            aria-disabled={isSending}
            onClick={() => void save(conflict.other)}
          >
            {mayRepeat(error) ? "Retry" : conflict.other === null ? "Create it again" : "Save over it"}
          </button>
        )}
      </div>
    </Form>
  );
}

interface OtherProps {
  readonly title: string;
  readonly name: Name;
  readonly stored: Stored | null;
}

/** Shows the stored value beside the user's draft. */
const Other = ({ title, name, stored }: OtherProps): VNode => (
  <div class="other">
    <h3>{stored === null ? title : `${title}, at revision ${stored.modRevision}`}</h3>
    {stored === null ? (
      <Empty>
        The key was deleted, or has expired. If you create it again, it is permanent: it has no ttl and no lease.
      </Empty>
    ) : (
      <Value bytes={stored.bytes} name={name.text} />
    )}
  </div>
);
