/** The browser's storage, the preferences and the session. Without storage, they last until the page closes. */
import { serverUrl } from "./address.ts";
import { Shared } from "./shared.ts";

type Place = "localStorage" | "sessionStorage";

/** The storage key includes the server's URL, because several servers can share an origin. */
const itemOf = (name: string): string => `synod ${name} ${serverUrl}`;

export function load(place: Place, name: string): string | null {
  try {
    return window[place].getItem(itemOf(name));
  } catch {
    return null;
  }
}

export function save(place: Place, name: string, value: string | null): void {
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
  /** Why the server demands another API token. Empty after a sign-out. Null while it accepts this one. */
  readonly refusal: string | null;
}

/** `sign-in.ts` sets the token. */
export const session = new Shared<Session>({ token: null, refusal: null });
