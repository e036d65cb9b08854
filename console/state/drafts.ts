/**
 * What the user has typed and not sent. It outlasts a visit to another view, but stays in memory, because it may be a
 * secret. So the browser asks before a reload would lose it.
 */
import { useState } from "preact/hooks";
import { parseJson } from "../../src/support/json/json-shape.ts";
import { address, viewIdOf } from "./address.ts";
import { session } from "./settings.ts";

const drafts = new Map<string, unknown>();

/** Equal for the secrets of one API token, and for the JWTs that an issuer gives to one subject. */
function ownerOf(token: string | null): string | null {
  const [, id] = /^synod_(\w{12})_/.exec(token ?? "") ?? [];
  const [, claims] = /^eyJ[\w-]*\.([\w-]+)\./.exec(token ?? "") ?? [];
  const json = claims && parseJson(atob(claims.replaceAll("-", "+").replaceAll("_", "/")));
  const { iss, sub } = (json ?? {}) as { iss?: unknown; sub?: unknown };
  return id ?? (typeof sub === "string" ? JSON.stringify([iss, sub]) : token);
}

// Drafts belong to their token. A sign-out drops them too, so no question holds up its reload.
let owner: string | null = null;
session.listen(() => {
  const next = ownerOf(session.value.token);
  if (next !== owner) drafts.clear();
  owner = next;
});

addEventListener("beforeunload", (event) => {
  if (drafts.size > 0) event.preventDefault();
});

/**
 * Like `useState`, for the draft of the current view. It is undefined until it is set, and setting undefined drops it.
 * That also works after the user has left the view.
 */
export function useDraft<Draft>(): readonly [Draft | undefined, (draft: Draft | undefined) => void] {
  const [id] = useState(viewIdOf(address.value));
  const [, render] = useState<Draft | undefined>(drafts.get(id) as Draft | undefined);
  const set = (draft: Draft | undefined): void => {
    if (draft === undefined) drafts.delete(id);
    else drafts.set(id, draft);
    render(draft);
  };
  return [drafts.get(id) as Draft | undefined, set];
}
