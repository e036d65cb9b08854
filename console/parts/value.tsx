/** Values, job data and other bytes of users. They are always shown as text, never as markup. */
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { bytesText, hexText, indented, plainText, visible } from "../state/format.ts";
import { utf8In } from "../state/names.ts";
import { Clipped } from "./clipped.tsx";

/** Longer values are cut off, because a browser would need seconds to lay them out. */
export const shownBytes = 64 * 1024;
const previewLength = 160;

export const Block = ({ text }: { readonly text: string }): VNode => (
  // `tabIndex` lets keyboard users scroll the block.
  <pre tabIndex={0}>{text}</pre>
);

export const JsonBlock = ({ of }: { readonly of: unknown }): VNode => {
  const text = JSON.stringify(of ?? null);
  return <Block text={indented(text) ?? text} />;
};

export const shortened = (text: string, length = previewLength): string =>
  text.length > length ? `${text.slice(0, length).toWellFormed()}…` : text;

/** The beginning of a value, for a row. */
export function previewOf(bytes: Uint8Array): string {
  const text = utf8In(bytes);
  if (text === null) return shortened(`hex ${hexText(bytes.subarray(0, previewLength)).replaceAll("\n", " ")}`);
  // Most files end with a line break, which must not look like a space.
  const start = shortened(text).replace(/(?<=.)\r?\n$/, "");
  return text === "" ? "(empty)" : visible(start.replaceAll(/[ \t]*\r?\n\s*/g, " "));
}

export const JsonPreview = ({ of }: { readonly of: unknown }): VNode => (
  <Clipped class="code" text={JSON.stringify(of ?? null)} />
);

function download(bytes: Uint8Array, name: string): void {
  const href = URL.createObjectURL(new Blob([bytes.slice()], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** The display formats (JSON, text, hex) that suit the bytes, the best format first. */
function formsOf(bytes: Uint8Array): ReadonlyMap<string, () => string> {
  const forms = new Map<string, () => string>();
  const shown = bytes.subarray(0, shownBytes);
  const hex = (): string => hexText(shown);
  if (utf8In(bytes) === null) return forms.set("Hex", hex);
  // With `stream`, the decoder leaves out a character that the limit cuts.
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(shown, { stream: true });
  const json = indented(text);
  if (json !== null) forms.set("JSON", () => json);
  if (plainText(bytes) === null) forms.set("Hex", hex);
  return forms.set("Text", () => text).set("Hex", hex);
}

/** @param name the file name for a download. */
export function Value({ bytes, name }: { readonly bytes: Uint8Array; readonly name: string }): VNode {
  const forms = useMemo(() => formsOf(bytes), [bytes]);
  const [chosen, choose] = useState("");
  const form = forms.has(chosen) ? chosen : ([...forms.keys()][0] ?? "");
  const text = useMemo(() => forms.get(form)?.() ?? "", [forms, form]);
  return (
    <div class="value">
      <div class="value-bar">
        <div class="switch" role="group" aria-label="Show as">
          {[...forms.keys()].map((one) => (
            <button type="button" aria-pressed={one === form} onClick={() => choose(one)}>
              {one}
            </button>
          ))}
        </div>
        <span class="muted">
          {bytes.length > shownBytes && `The first ${bytesText(shownBytes)} of `}
          {bytesText(bytes.length)}
        </span>
        <button type="button" onClick={() => download(bytes, name)}>
          Download
        </button>
      </div>
      {bytes.length === 0 ? <p class="empty">The value is empty.</p> : <Block text={text} />}
    </div>
  );
}
