/** The forms that belong to no view: sign-in, a new secret, the choice of a namespace, and the settings. */
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { withTokenHint } from "../src/client/error.ts";
import { Copy, Dialog, Form } from "./parts/controls.tsx";
import { Icon } from "./parts/icon.tsx";
import { Code } from "./parts/inline.tsx";
import { BriefNotices } from "./parts/outcomes.tsx";
import { Block } from "./parts/value.tsx";
import { shortcuts } from "./shortcuts.ts";
import { useRules } from "./state/access.ts";
import { address, go, linkTo, serverUrl, sharesOrigin } from "./state/address.ts";
import { idOfToken } from "./state/api.ts";
import { capitalized } from "./state/format.ts";
import { useJson } from "./state/resource.ts";
import { dropSecret, secrets } from "./state/secrets.ts";
import { choose, settings } from "./state/settings.ts";
import { useShared } from "./state/shared.ts";
import { signIn } from "./state/sign-in.ts";
import { namespacePattern } from "../src/support/names/namespace.ts";

export function SignIn({ brand, refusal }: { readonly brand: VNode; readonly refusal: string }): VNode {
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => field.current?.focus(), []);
  const [failure, setFailure] = useState<string | null>(null);
  const [isChecking, setChecking] = useState(false);
  // The page behind this form has what the last token has read, so it stays hidden until the server accepts the new one.
  const submit = (valueOf: (name: string) => string): void => {
    if (isChecking) return;
    // People paste the token with the header around it.
    const token = valueOf("token")
      .replace(/^\s*(authorization:\s*)?bearer\s/i, "")
      .trim();
    const remember = valueOf("remember") !== "";
    if (!/^[!-~]+$/.test(token))
      return setFailure("an API token has only ASCII letters, digits and signs, and no space");
    setFailure("");
    setChecking(true);
    void idOfToken(token)
      .then(
        (id) => signIn(token, id, remember),
        (error: Error) => setFailure(withTokenHint(error.message, "")),
      )
      .finally(() => setChecking(false));
  };
  const reason = failure ?? refusal;
  return (
    <main class="sign-in">
      <Form class="panel form" submit={submit}>
        {brand}
        <h1>Sign in</h1>
        <p class="muted">{serverUrl} requires an API token.</p>
        <BriefNotices />
        {reason !== "" && (
          <p class="notice bad" role="alert">
            <Icon name="bad" />
            {capitalized(reason)}.
          </p>
        )}
        <label>
          API token
          <input ref={field} name="token" type="password" required autocomplete="off" />
        </label>
        {sharesOrigin ? (
          <p class="muted">A reload signs you out, because the other pages of this site could read a stored token.</p>
        ) : (
          <label class="check">
            <input name="remember" type="checkbox" />
            Remember it after the last tab is closed
          </label>
        )}
        <button class="primary" aria-disabled={isChecking}>
          {isChecking ? "Signing in…" : "Sign in"}
        </button>
      </Form>
    </main>
  );
}

/** Stays in every view, and over the sign-in form, which a token's own rotation can cause. */
export function SecretDialog(): VNode | null {
  const [first] = useShared(secrets).unsaved;
  if (first === undefined) return null;
  return (
    <Dialog key={first.secret} title="The secret">
      <p>
        This is the new secret of the token <Code of={first.name} />. Copy it now. Synod stores only its hash, and
        cannot show it again.
      </p>
      <Block text={first.secret} />
      <div class="buttons">
        <Copy label="Copy" text={() => first.secret} />
        <button class="primary" onClick={dropSecret}>
          I have saved it
        </button>
      </div>
    </Dialog>
  );
}

interface Closable {
  readonly close: () => void;
}

/** The user can type any name, because the server lists only namespaces that have been written to. */
export function NamespaceDialog({ view, close }: Closable & { readonly view: string }): VNode {
  const { data } = useJson<{ namespaces: readonly { name: string }[] }>("/namespaces?limit=1000", Infinity);
  const isLimited = useRules("store", "read") !== null;
  const names = new Set([
    ...(isLimited ? [] : ["default"]),
    address.value.namespace,
    ...(data?.namespaces.map(({ name }) => name) ?? []),
  ]);
  const open = (valueOf: (name: string) => string): void => {
    go(linkTo(view, null, { ns: valueOf("ns") }));
    close();
  };
  return (
    <Dialog title="Switch the namespace" close={close}>
      <Form class="lookup" submit={open}>
        <input
          name="ns"
          aria-label="Namespace"
          placeholder="Name of a namespace"
          title="1 to 63 characters: a-z, 0-9 and inner hyphens"
          pattern={namespacePattern}
          autocapitalize="off"
          required
        />
        <button class="primary">Open</button>
      </Form>
      <nav class="choices" aria-label="Namespaces" onClick={close}>
        {[...names].toSorted().map((ns) => (
          <a href={linkTo(view, null, { ns })} aria-current={ns === address.value.namespace ? "true" : undefined}>
            {ns}
          </a>
        ))}
      </nav>
      {isLimited && <p class="muted">This list is filtered: your API token sees only the namespaces of its rules.</p>}
      <div class="buttons">
        <button onClick={close}>Close</button>
      </div>
    </Dialog>
  );
}

const choices = [
  ["theme", "Colours", { system: "System", light: "Light", dark: "Dark" }],
  ["zone", "Times", { local: "Local", utc: "UTC" }],
  ["shortcuts", "Keyboard shortcuts", { on: "On", off: "Off" }],
] as const;

export const SettingsDialog = ({ close }: Closable): VNode => (
  <Dialog title="Settings" close={close}>
    {choices.map(([name, label, options]) => (
      <div class="setting">
        {label}
        <div class="switch" role="group" aria-label={label}>
          {Object.entries(options).map(([value, text]) => (
            <button aria-pressed={settings.value[name] === value} onClick={() => choose(name, value)}>
              {text}
            </button>
          ))}
        </div>
      </div>
    ))}
    <ul class="shortcuts">
      {shortcuts.map(([keys, effect]) => (
        <li>
          {effect} <kbd>{keys}</kbd>
        </li>
      ))}
    </ul>
    <div class="buttons">
      <button onClick={close}>Close</button>
    </div>
  </Dialog>
);
