/** Dialogs, fields and buttons. */
import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { go, linkWith, parameter } from "../state/address.ts";
import { capitalized, countText } from "../state/format.ts";
import { announce } from "./announcer.tsx";
import { Icon } from "./icon.tsx";
import { Code } from "./inline.tsx";

interface DialogProps {
  readonly title: string;
  /** Without it, Escape does not close the dialog. */
  readonly close?: () => void;
  readonly children: ComponentChildren;
}

/** A modal dialog, open while it is rendered. */
export function Dialog({ title, close, children }: DialogProps): VNode {
  const [dialog, id] = [useRef<HTMLDialogElement>(null), useId()];
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    // Closing returns the focus to where it was.
    return () => element?.close();
  }, []);
  // A page cannot stop a second Escape, so the dialog opens again.
  const closed = close ?? (() => dialog.current?.showModal());
  return (
    <dialog ref={dialog} aria-labelledby={id} onClose={({ currentTarget }) => currentTarget.isConnected && closed()}>
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  );
}

interface FormProps {
  readonly class: string;
  readonly submit: (field: (name: string) => string) => void;
  readonly children: ComponentChildren;
}

/** A form whose submission calls `submit` instead of loading a page. */
export const Form = ({ submit, ...rest }: FormProps): VNode => (
  <form
    {...rest}
    onSubmit={(event) => {
      event.preventDefault();
      const data = new FormData(event.currentTarget);
      submit((name) => (data.get(name) as string | null) ?? "");
    }}
  />
);

/** Stops its form until the user confirms the spaces at the ends of a field's text. They mostly come from pasting. */
export const OuterSpaces = ({ of }: { readonly of: string }): VNode | null =>
  of === of.trim() ? null : (
    <label class="check">
      <input key={of} type="checkbox" required />
      <span>
        Keep the outer spaces of <Code of={of} />
      </span>
    </label>
  );

interface LookupProps {
  readonly label: string;
  readonly action: string;
  readonly value: string;
  readonly linkOf: (text: string) => string;
}

/** A search field. Submitting it navigates to `linkOf(text)`. */
export function Lookup({ label, action, value, linkOf }: LookupProps): VNode {
  const [typed, setTyped] = useState({ over: value, text: value });
  if (typed.over !== value) setTyped({ over: value, text: value });
  return (
    <Form class="lookup" submit={() => go(linkOf(typed.text))}>
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        value={typed.text}
        autocapitalize="off"
        spellcheck={false}
        onInput={({ currentTarget }) => setTyped({ over: value, text: currentTarget.value })}
      />
      <button>{action}</button>
    </Form>
  );
}

/** Sets the parameter `prefix`, by which the server filters a list. */
export const PrefixLookup = (): VNode => (
  <Lookup label="Prefix" action="Apply" value={parameter("prefix").text} linkOf={(prefix) => linkWith({ prefix })} />
);

interface TabsProps {
  /** The query parameter that a tab sets. */
  readonly name: string;
  readonly current: string;
  /** The parameter's value for each tab, with a count to show if it is known. */
  readonly tabs: readonly (readonly [string, (number | undefined)?])[];
}

export const Tabs = ({ name, current, tabs }: TabsProps): VNode => (
  <nav class="tabs" aria-label={capitalized(name)}>
    {tabs.map(([tab, count]) => (
      <a href={linkWith({ [name]: tab })} aria-current={tab === current ? "true" : undefined}>
        {capitalized(tab)} {count !== undefined && <span class="count">{countText(count)}</span>}
      </a>
    ))}
  </nav>
);

/** Pages without HTTPS have no `navigator.clipboard`. */
async function copy(text: string): Promise<void> {
  if (isSecureContext) return navigator.clipboard.writeText(text);
  const fill = (event: ClipboardEvent): void => {
    event.preventDefault();
    event.clipboardData?.setData("text/plain", text);
  };
  document.addEventListener("copy", fill, { once: true });
  if (!document.execCommand("copy")) throw new Error("the browser does not copy");
}

export const Copy = ({ label, text }: { readonly label: string; readonly text: () => string }): VNode => (
  <button
    type="button"
    onClick={() =>
      void copy(text()).then(
        () => announce("Copied"),
        () => announce("The browser does not allow copying"),
      )
    }
  >
    <Icon name="copy" />
    {label}
  </button>
);
