/** Explains what the API token may not see or do, so that a filtered list does not look complete or empty. */
import type { ComponentChildren, VNode } from "preact";
import type { Kind } from "../../src/tokens/rules.ts";
import { useRefusals, useRules } from "../state/access.ts";
import { address, linkTo } from "../state/address.ts";
import { announce } from "./announcer.tsx";
import { Icon } from "./icon.tsx";
import { Code } from "./inline.tsx";

/** The lists from which the server leaves out names, with the kind of rule that decides it. */
const filteredLists: Readonly<Record<string, Kind | undefined>> = {
  ...{ locks: "locks", elections: "locks", leases: "keys" },
  ...{ queues: "jobs", workflows: "jobs", schedules: "jobs", tokens: "tokens" },
};

/** Why the list of the current view may be incomplete, or null. */
export function useFilter(): string | null {
  const { view, name } = address.value;
  const on = name === null ? filteredLists[view] : undefined;
  const rules = useRules(on ?? "store", "read");
  if (on === undefined || rules === null) return null;
  if (view === "leases") return "This list is filtered: it has only the leases that your API token has created.";
  if (rules.length === 0) return `This list is filtered: your API token lacks ${on}:read, so it sees no ${view} here.`;
  if (view === "tokens") return "This list is filtered: it has only the tokens that your API token may read.";
  if (rules.some((rule) => rule.name === undefined && rule.prefix === undefined)) return null;
  const names = rules.map((rule) => rule.name ?? `${rule.prefix}*`).join(", ");
  return `This list is filtered: your API token may read only ${names}.`;
}

export const Limited = ({ children }: { readonly children: ComponentChildren }): VNode => (
  <div class="notice off limited">
    <Icon name="lock" />
    <div>{children}</div>
  </div>
);

/** Names the disabled buttons of the view, because a phone shows no tooltip. */
export function Refusals(): VNode | null {
  const refusals = useRefusals();
  if (refusals.length === 0) return null;
  return (
    <Limited>
      {refusals.map(([reason, labels]) => (
        <p>
          {reason}. Disabled: {[...labels].toSorted().join(", ")}.
        </p>
      ))}
    </Limited>
  );
}

interface ButtonProps {
  readonly class?: string | undefined;
  /** Why the button cannot work, or null. */
  readonly refusal: string | null;
  readonly isBusy?: boolean;
  readonly onClick: () => void;
  readonly children: ComponentChildren;
}

/** A button that may be disabled. It can still be focused and pressed, and then says why. */
export const Button = ({ refusal, isBusy = false, onClick, ...rest }: ButtonProps): VNode => (
  <button
    {...rest}
    aria-disabled={isBusy || refusal !== null}
    title={refusal ?? undefined}
    onClick={() => (refusal === null ? onClick() : announce(refusal))}
  />
);

/** A link to the form that creates a key or a token. Without any rule for writing, it is a disabled button. */
export function NewLink({ on, href, children }: { on: Kind; href: string; children: string }): VNode {
  return useRules(on, "write")?.length === 0 ? (
    <Button class="primary" refusal={`Your API token lacks ${on}:write`} onClick={() => undefined}>
      {children}
    </Button>
  ) : (
    <a class="button primary" href={href}>
      {children}
    </a>
  );
}

/** For a list that the server has refused: links to the names and prefixes that the token may read. */
export function Readable({ on }: { readonly on: "keys" | "services" | "limits" | "decisions" }): VNode | null {
  const rules = useRules(on, "read") ?? [];
  if (rules.length === 0) return null;
  return (
    <Limited>
      <strong>What your token may read</strong>
      <ul>
        {rules.map(({ name, prefix = "" }) => (
          <li>
            {name === undefined ? "The prefix " : "The name "}
            <Code
              of={name ?? prefix}
              href={on === "limits" ? linkTo(on, null, { prefix: name ?? prefix }) : linkTo(on, name, { prefix })}
            />
          </li>
        ))}
      </ul>
    </Limited>
  );
}
