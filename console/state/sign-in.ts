/**
 * Makes a sign-in and a sign-out hold for all tabs of the browser.
 *
 * Each writes a new mark into `localStorage`, and a tab may use its token only under the mark with which it got it. A
 * tab that was frozen, closed or left for another page has missed the event. So a tab also compares the marks when it
 * starts, when it is shown again, and before each request.
 *
 * Every page of an origin can read its storage and its channels. So beside an app's pages, the token stays in the
 * memory of one tab, and each tab needs its own sign-in. The mark is no secret.
 */
import { newIdentity } from "../../src/client/transport/identity.ts";
import { refresh } from "./activity.ts";
import { serverUrl, sharesOrigin } from "./address.ts";
import { afterSecretsAreSaved } from "./secrets.ts";
import { load, save, session } from "./settings.ts";

type Message =
  /** Asks the other tabs for their token. */
  | { readonly type: "ask" }
  | { readonly type: "offer"; readonly token: string; readonly mark: string | null }
  /** A rotation has replaced the secret of the token that is signed in. */
  | { readonly type: "rotated"; readonly token: string; readonly mark: string | null }
  /** Stands in for the event of a new mark, in a browser that refuses storage. */
  | { readonly type: "end" };

const channel = new BroadcastChannel(`synod ${serverUrl}`);

function post(message: Message): void {
  if (!sharesOrigin || message.type === "end") channel.postMessage(message);
}

/** A random text, a space, and the id of the token. After a sign-out, the id is empty. */
const browserMark = (): string | null => load("localStorage", "sign-in");
let ownMark = browserMark();

function writeMark(id: string): void {
  save("localStorage", "sign-in", `${newIdentity()} ${id}`);
  ownMark = browserMark();
  if (ownMark === null) post({ type: "end" });
}

/** Keeps the token through a reload of this tab. */
function keep(token: string | null): void {
  const stored = sharesOrigin ? null : token;
  save("sessionStorage", "token", stored);
  save("sessionStorage", "sign-in", stored === null ? null : ownMark);
}

function adopt(token: string): void {
  keep(token);
  session.update({ token, refusal: null });
  refresh();
}

/** Hides the page at once. The reload then clears all that the old token has read from the memory. */
function leave(): void {
  keep(null);
  session.update({ token: null, refusal: "" });
  afterSecretsAreSaved(() => location.reload());
}

/** The token for a request. Null if another tab has ended it. */
export function currentToken(): string | null {
  const mark = browserMark();
  if (mark !== ownMark) {
    ownMark = mark;
    followOtherTab(mark?.endsWith(" ") !== false);
  }
  return session.value.token;
}

function followOtherTab(isSignOut: boolean): void {
  const { token, refusal } = session.value;
  // A tab whose secret has expired may have unsaved text, which survives a sign-in with the token's new secret.
  if (token !== null && (isSignOut || refusal === null)) leave();
  else post({ type: "ask" });
}

function receive({ data }: MessageEvent<Message>): void {
  const token = currentToken();
  const isSignedIn = token !== null && session.value.refusal === null;
  if (data.type === "end") followOtherTab(true);
  else if (data.type === "ask" && isSignedIn) post({ type: "offer", token, mark: ownMark });
  else if (data.type === "offer" && !isSignedIn && !sharesOrigin && data.mark === ownMark) adopt(data.token);
  else if (data.type === "rotated" && !sharesOrigin && data.mark === ownMark) adopt(data.token);
}

/**
 * @param id the token's id, as the server has confirmed it. Other tabs with the same token stay signed in.
 * @param remember keeps the token after the last tab is closed.
 */
export function signIn(token: string, id: string, remember: boolean): void {
  save("localStorage", "token", remember && !sharesOrigin ? token : null);
  ownMark = browserMark();
  if (ownMark?.endsWith(` ${id}`) !== true) writeMark(id);
  adopt(token);
  post({ type: "offer", token, mark: ownMark });
}

/**
 * Continues with the new secret of the token that is signed in, because the old one ends, and cannot manage tokens until
 * then. Does nothing if the user has signed out, or has signed in with another secret, while the rotation was under way.
 */
export function replaceSecret(old: string, token: string): void {
  if (currentToken() !== old) return;
  if (load("localStorage", "token") !== null) save("localStorage", "token", token);
  adopt(token);
  post({ type: "rotated", token, mark: ownMark });
}

export function signOut(): void {
  save("localStorage", "token", null);
  writeMark("");
  leave();
}

export function followSignIn(): void {
  // The browser's storage may still have a token for this address.
  if (sharesOrigin) save("localStorage", "token", null);
  if (sharesOrigin || load("sessionStorage", "sign-in") !== ownMark) keep(null);
  session.update({ token: load("sessionStorage", "token") ?? load("localStorage", "token") });

  channel.addEventListener("message", receive);
  for (const type of ["storage", "pageshow", "visibilitychange", "resume"]) {
    addEventListener(type, currentToken, { capture: true });
  }
  if (session.value.token === null) post({ type: "ask" });
}
