/** Text of any length, such as an error. A long one shows its beginning, and a button that shows the rest. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";

const shownCharacters = 160;
const shownLines = 3;

export function Clipped({ text, class: kind = "" }: { readonly text: string; readonly class?: string }): VNode {
  const [isOpen, setOpen] = useState(false);
  const beginning = text.slice(0, shownCharacters).split("\n", shownLines).join("\n").toWellFormed();
  const isLong = beginning.length < text.trimEnd().length;
  return (
    <span class="clipped">
      <bdi class={kind}>{isLong && !isOpen ? `${beginning}…` : text}</bdi>{" "}
      {isLong && (
        <button type="button" class="link" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          {isOpen ? "Show less" : "Show all"}
        </button>
      )}
    </span>
  );
}
