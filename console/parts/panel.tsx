/** The blocks of a view, and the states of their data: loading, failed, empty and loaded. */
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import { refresh } from "../state/activity.ts";
import { address } from "../state/address.ts";
import { failureOf } from "../state/api.ts";
import { commandIn } from "../state/format.ts";
import { useIsStale, type Resource } from "../state/resource.ts";
import { Problem } from "./problem.tsx";

interface Children {
  readonly children: ComponentChildren;
}

/** Error boundary: shows an error instead of children that throw, for example after an unexpected response. */
export function Boundary({ children }: Children): VNode {
  const [error, reset] = useErrorBoundary() as [unknown, () => void];
  // Renders new children again after an error, because new data may not cause the error.
  useEffect(() => {
    if (error !== undefined) reset();
  }, [children]);
  const retry = (): void => {
    refresh();
    reset();
  };
  return error === undefined ? <>{children}</> : <Problem error={failureOf(error)} retry={retry} />;
}

interface PanelProps extends Children {
  readonly title: ComponentChildren;
  readonly tools?: ComponentChildren;
  /** True if the panel appears after a click. It is then scrolled into view. */
  readonly isOpened?: boolean;
}

export function Panel({ title, tools, isOpened = false, children }: PanelProps): VNode {
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    if (isOpened) panel.current?.scrollIntoView({ block: "nearest" });
  }, []);
  return (
    <section class="panel" ref={panel} tabIndex={-1}>
      <div class="panel-head">
        <h2>{title}</h2>
        <div class="tools">{tools}</div>
      </div>
      <Boundary>{children}</Boundary>
    </section>
  );
}

interface LoadedProps<Data> {
  readonly from: Resource<Data>;
  readonly children: (data: Data) => ComponentChildren;
}

/** Turns everything green in its parent element grey, while the data is stale. */
export const StaleMark = ({ of }: { readonly of: Resource<unknown> }): VNode | null =>
  useIsStale(of) ? <span class="stale" hidden /> : null;

export function Loaded<Data>({ from, children }: LoadedProps<Data>): VNode {
  const { data, error, at } = from;
  return (
    <>
      <StaleMark of={from} />
      {error !== undefined && <Problem error={error} at={data === undefined ? undefined : at} retry={refresh} />}
      {data === undefined ? error === undefined && <p class="empty loading">Loading…</p> : children(data)}
    </>
  );
}

interface EmptyProps extends Children {
  /** A shell command that creates the first item of the empty list. */
  readonly command?: string | undefined;
}

export const Empty = ({ children, command }: EmptyProps): VNode => (
  <div class="empty">
    <strong>Nothing here</strong>
    <p>{children}</p>
    {command !== undefined && <code>{commandIn(address.value.namespace, command)}</code>}
  </div>
);

/** Labelled values. Those that are undefined or false are left out. */
export const Facts = ({ of, kind = "facts" }: { readonly of: Labelled; readonly kind?: FactsKind }): VNode => (
  <dl class={kind}>
    {Object.entries(of).map(
      ([label, value]) =>
        value !== undefined &&
        value !== false && (
          <div key={label}>
            <dt>{label}</dt>
            <dd>{value}</dd>
          </div>
        ),
    )}
  </dl>
);

type Labelled = Readonly<Record<string, ComponentChildren>>;
/** The layout of `Facts`: side by side, one value in each line, or as large tiles. */
type FactsKind = "facts" | "lines" | "tiles";
