/**
 * Edits a value. Each write is conditional on the version that the user has seen. After a conflict the other version
 * appears beside the user's. Bytes that a text field would change are edited as hexadecimal digits.
 */
import type { ComponentChildren, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { invalid, type SynodError } from "../../../src/client/error.ts";
import { visibleLines } from "../../../src/support/text/visible.ts";
import { announce } from "../../parts/announcer.tsx";
import { Clipped } from "../../parts/clipped.tsx";
import { Form } from "../../parts/controls.tsx";
import { Empty } from "../../parts/panel.tsx";
import { Problem } from "../../parts/problem.tsx";
import { shownBytes, Value } from "../../parts/value.tsx";
import { failureOf, mayRepeat, write } from "../../state/api.ts";
import { useDraft } from "../../state/drafts.ts";
import { bytesOfHex, bytesText, hexText, indented, plainText } from "../../state/format.ts";
import type { Name } from "../../state/names.ts";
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

/** @throws {SynodError} */
function bytesOf(draft: Draft): Uint8Array {
  if (draft.form === "large") return draft.bytes;
  if (draft.form === "text") return new TextEncoder().encode(draft.text.replaceAll("\n", draft.lineEnd));
  const bytes = bytesOfHex(draft.text);
  if (bytes === null) throw invalid("the value must have two hexadecimal digits for each byte");
  return bytes;
}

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
  const [edit, setEdit] = useDraft<Edit>();
  const [first] = useState(() => ({ name, draft: draftOf(over?.bytes ?? new Uint8Array()) }));
  const { draft } = edit ?? first;
  const setDraft = (next: Draft): void => setEdit({ name, over, draft: next });
  useLayoutEffect(() => {
    if (name.encoded !== (edit ?? first).name.encoded) setDraft(draft);
  }, [name.encoded]);
  const [error, setError] = useState<SynodError | null>(null);
  const [found, setFound] = useState<{ readonly key: string; readonly other: Stored | null } | null>(null);
  const [isSending, setSending] = useState(false);
  const fields = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => fields.current?.querySelector<HTMLElement>("input, textarea")?.focus(), [found]);
  const conflict = found?.key === name.encoded ? found : null;

  /** False if the user has left this view before the response arrived, perhaps for another namespace. */
  const isShown = (): boolean => fields.current !== null;

  async function save(seen: Stored | null): Promise<void> {
    if (isSending) return;
    setSending(true);
    try {
      await write(putRequest(name, bytesOf(draft), seen), error);
      setEdit(undefined);
      announce(`${name.text}: The value is saved`);
      if (isShown()) saved();
    } catch (thrown) {
      const failure = failureOf(thrown);
      if (!isShown()) return announce(`Saving ${name.text} failed: ${failure.message}`);
      setError(failure.status === 401 ? null : failure);
      // If this read fails, the next save meets the same conflict.
      const other =
        failure.status === 412 ? await readKey(name, new AbortController().signal).catch(() => undefined) : undefined;
      if (other !== undefined) setFound({ key: name.encoded, other });
    }
    setSending(false);
  }

  async function load(input: HTMLInputElement): Promise<void> {
    const file = input.files?.[0];
    // Clears the input, because the browser sends no event if the same file is chosen twice.
    input.value = "";
    if (file === undefined) return;
    if (file.size > maxValueBytes) {
      return setError(
        invalid(`the file "${file.name}" is larger than the ${bytesText(maxValueBytes)} that a value may have`),
      );
    }
    setDraft(draftOf(new Uint8Array(await file.arrayBuffer())));
    setError(null);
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
        {error !== null && <Problem error={error} isWrite />}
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
            {mayRepeat(error) ? "Retry" : "Save over it"}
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
    {stored === null ? <Empty>The key was deleted.</Empty> : <Value bytes={stored.bytes} name={name.text} />}
  </div>
);
