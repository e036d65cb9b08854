/** Small inline components: states, names, times and numbers. */
import type { ComponentChildren, VNode } from "preact";
import { countText, relativeText, timeText, visible, withOuterSpaces } from "../state/format.ts";
import { nameOf, type Name } from "../state/names.ts";
import { settings } from "../state/settings.ts";
import { Icon } from "./icon.tsx";

/** The style of a state. Each tone has a colour and an icon. */
export type Tone = "good" | "warn" | "bad" | "busy" | "idle" | "off";

const tones: Readonly<Record<string, Tone>> = {
  ...{ done: "good", passing: "good", running: "busy", open: "busy", waiting: "idle", pending: "idle" },
  ...{ warning: "warn", cancelling: "warn", paused: "warn", dead: "bad", failed: "bad", critical: "bad" },
};

export const toneOf = (state: string): Tone => tones[state] ?? "off";

export const Badge = ({ tone, children }: { readonly tone: Tone; readonly children: ComponentChildren }): VNode => (
  <span class={`badge ${tone}`}>
    <Icon name={tone} />
    {children}
  </span>
);

/** The state of a job, run, step or check. */
export const State = ({ state }: { readonly state: string }): VNode => <Badge tone={toneOf(state)}>{state}</Badge>;

export const Muted = ({ children }: { readonly children: ComponentChildren }): VNode => (
  <span class="muted">{children}</span>
);

/** Shows a name that a user has chosen, such as a key. With `href`, the name is a link. */
export function Code({ of, href }: { readonly of: Name | string; readonly href?: string | undefined }): VNode {
  const { text, isText } = typeof of === "string" ? nameOf(of) : of;
  const code = <bdi class="code">{visible(withOuterSpaces(text))}</bdi>;
  return (
    <>
      {href === undefined ? code : <a href={href}>{code}</a>}
      {!isText && <span class="tag">percent-encoded</span>}
    </>
  );
}

/** @param at in ms since 1970. */
export function Time({ at, relative = true }: { readonly at: number; readonly relative?: boolean }): VNode {
  const iso = new Date(at).toISOString();
  return (
    <span class="time">
      <time dateTime={iso} title={iso}>
        {timeText(at, settings.value.zone)}
      </time>{" "}
      {relative && <Muted>{relativeText(at, Date.now())}</Muted>}
    </span>
  );
}

/** A time as displayed and in ISO format, so that a list's filter matches either text. */
export const timeForms = (at: number | undefined): string =>
  at === undefined ? "" : `${timeText(at, settings.value.zone)} ${new Date(at).toISOString()}`;

/** Shows a count. A zero is grey, so that the other numbers stand out. */
export function Count({
  of,
  tone,
  href,
}: {
  readonly of: number;
  readonly tone?: Tone;
  readonly href?: string;
}): VNode {
  if (of === 0) return <Muted>0</Muted>;
  const figure = tone === undefined ? <>{countText(of)}</> : <Badge tone={tone}>{countText(of)}</Badge>;
  return href === undefined ? figure : <a href={href}>{figure}</a>;
}

/** A progress bar, shown beside a number. @param share the filled part, from 0 to 1. */
export const Meter = ({ share, tone }: { readonly share: number; readonly tone: Tone }): VNode => (
  <span class={`meter ${tone}`}>
    <span style={{ width: `${100 * Math.max(0, Math.min(1, share))}%` }} />
  </span>
);
