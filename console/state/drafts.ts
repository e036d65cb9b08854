/**
 * What the user has typed and not sent. It outlasts a visit to another view, but stays in memory, because it may be a
 * secret. So the browser asks before a reload would lose it.
 */
import { useState } from "preact/hooks";
import { address, viewIdOf } from "./address.ts";
import { owner } from "./owner.ts";

const drafts = new Map<string, unknown>();

// A sign-out drops the drafts too, so no question holds up its reload.
owner.listen(() => drafts.clear());

addEventListener("beforeunload", (event) => {
  if (drafts.size > 0) event.preventDefault();
});

type Drafting<Draft> = readonly [
  draft: Draft | undefined,
  set: (draft: Draft | undefined) => void,
  /** Drops this draft once it is saved. One that the user has begun since then stays. */
  dropSaved: () => void,
];

/**
 * Like `useState`, for the draft of the current view. It is undefined until it is set, and setting undefined drops it.
 * That also works after the user has left the view.
 */
export function useDraft<Draft>(): Drafting<Draft> {
  const [id] = useState(viewIdOf(address.value));
  const current = drafts.get(id) as Draft | undefined;
  const [, render] = useState(current);
  const set = (draft: Draft | undefined): void => {
    if (draft === undefined) drafts.delete(id);
    else drafts.set(id, draft);
    render(draft);
  };
  const dropSaved = (): void => {
    if (drafts.get(id) === current) set(undefined);
  };
  return [current, set, dropSaved];
}
