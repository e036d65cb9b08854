/** The preferences and the API token, in the browser's storage. If that is blocked, they last until the page closes. */
import { serverUrl, sharesOrigin } from "./address.ts";
import { Shared } from "./shared.ts";

type Place = "localStorage" | "sessionStorage";

/** The storage key includes the server's URL, because several servers can share an origin. */
const itemOf = (name: string): string => `synod ${name} ${serverUrl}`;

function load(place: Place, name: string): string | null {
  try {
    return window[place].getItem(itemOf(name));
  } catch {
    return null;
  }
}

function save(place: Place, name: string, value: string | null): void {
  try {
    if (value === null) window[place].removeItem(itemOf(name));
    else window[place].setItem(itemOf(name), value);
  } catch {
    // The browser refuses storage.
  }
}

export const settings = new Shared({
  theme: load("localStorage", "theme") ?? "system",
  zone: load("localStorage", "zone") ?? "local",
  shortcuts: load("localStorage", "shortcuts") ?? "on",
});

export function choose(name: keyof typeof settings.value, value: string): void {
  save("localStorage", name, value);
  settings.update({ [name]: value });
}

interface Session {
  readonly token: string | null;
  /** Why the server demands another API token. Null while it accepts this one. */
  readonly refusal: string | null;
}

/** Every page of an origin can read its storage. So beside other pages, the token stays in memory. */
function storeToken(token: string | null, remember: boolean): void {
  const stored = sharesOrigin ? null : token;
  save("sessionStorage", "token", stored);
  save("localStorage", "token", remember ? stored : null);
}

// The browser's storage may still have a token for this address.
if (sharesOrigin) storeToken(null, false);

export const session = new Shared<Session>({
  token: load("sessionStorage", "token") ?? load("localStorage", "token"),
  refusal: null,
});

/** @param remember keeps the token after the tab is closed. */
export function setToken(token: string | null, remember = false): void {
  storeToken(token, remember);
  session.update({ token, refusal: null });
}
