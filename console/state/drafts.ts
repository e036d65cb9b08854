/**
 * What the user has typed and not sent. It outlasts a visit to another view, but stays in memory, because it may be a
 * secret. So the browser asks before a reload would lose it.
 */
import { useState } from "preact/hooks";
import { address, viewIdOf } from "./address.ts";
import { session } from "./settings.ts";

const drafts = new Map<string, unknown>();
/** The API token of the user who has typed last. */
let author: string | null = null;

// A sign-out reloads the page, and no question may hold that up.
addEventListener("beforeunload", (event) => {
  if (drafts.size > 0 && session.value.token === author) event.preventDefault();
});

/**
 * Like `useState`, for the draft of the current view. It is undefined until it is set, and setting undefined drops it.
 * That also works after the user has left the view.
 */
export function useDraft<Draft>(): readonly [Draft | undefined, (draft: Draft | undefined) => void] {
  const [id] = useState(viewIdOf(address.value));
  const [, render] = useState<Draft | undefined>(drafts.get(id) as Draft | undefined);
  const set = (draft: Draft | undefined): void => {
    author = session.value.token;
    if (draft === undefined) drafts.delete(id);
    else drafts.set(id, draft);
    render(draft);
  };
  return [drafts.get(id) as Draft | undefined, set];
}
