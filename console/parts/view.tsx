/** The frame of each view: its title, the time of its data, and the buttons that pause and refresh it. */
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { activity, checkHold, refreshForUser, togglePause } from "../state/activity.ts";
import { address, linkTo } from "../state/address.ts";
import { relativeText, timeText, visible } from "../state/format.ts";
import { send } from "../state/api.ts";
import { localState, noteMajority } from "../state/local-state.ts";
import type { Name } from "../state/names.ts";
import { useIsStale, useJson, useResource, type Resource } from "../state/resource.ts";
import { session, settings } from "../state/settings.ts";
import { useShared } from "../state/shared.ts";
import { Refusals } from "./access.tsx";
import { Icon } from "./icon.tsx";
import { Code, Time, type Tone } from "./inline.tsx";
import { Notices } from "./outcomes.tsx";
import { StaleMark } from "./panel.tsx";

/** Older data is shown with its age. */
const freshMs = 5_000;
/** A title with more characters gets a smaller font. */
const longTitle = 60;

/** What the top bar says while all works. A stream from a region that is cut off stays open, so it is never "Live". */
const workingLabels = {
  polled: ["good", "Live"],
  streamed: ["busy", "Connected"],
  never: ["off", "Loaded"],
} as const;

/** The description of a view whose page has `isFixed`. */
export const fixedPageNote =
  "This page shows the same revision as the first one. Only the first page is live, so Refresh returns there.";

interface Props {
  /** A `Name` is the name of a key, job or other resource, and is shown as code. */
  readonly title: string | Name;
  /** The breadcrumb: the label and link of each parent view. */
  readonly above?: readonly (readonly [string, string])[];
  readonly about?: ComponentChildren;
  readonly tools?: ComponentChildren;
  /** The data whose age and state the top bar shows. Null if the view loads none. */
  readonly source: Resource<unknown> | null;
  /** How the data stays current. The default is `polled`. */
  readonly updates?: keyof typeof workingLabels;
  readonly children: ComponentChildren;
}

export function View({ title, above = [], about, tools, source, updates = "polled", children }: Props): VNode {
  const text = typeof title === "string" ? title : title.text;
  useEffect(() => void (document.title = `${visible(text)} · Synod`), [text]);
  useEffect(checkHold);
  return (
    <>
      <div class="bar">
        <nav class="trail" aria-label="Breadcrumb">
          <span>{address.value.namespace}</span>
          {above.map(([label, href]) => (
            <a href={href}>{label}</a>
          ))}
        </nav>
        {source !== null && <Freshness source={source} updates={updates} />}
      </div>
      <div class="page">
        <div class="page-head">
          <div>
            <h1 tabIndex={-1} class={text.length > longTitle ? "long" : undefined}>
              {typeof title === "string" ? title : <Code of={title} />}
            </h1>
            {about !== undefined && <p class="muted">{about}</p>}
          </div>
          <div class="tools">{tools}</div>
        </div>
        {session.value.refusal === null && <Notices />}
        {source !== null && [<StaleMark of={source} />, <LocalState />]}
        {source?.error?.status === 403 && <TokenCheck />}
        <Refusals />
        {children}
      </div>
    </>
  );
}

/** A view stops polling after a 403, and would not find out that its token has been revoked. */
function TokenCheck(): null {
  useJson("/tokens/self", 10_000);
  return null;
}

/** These views also depend on the system namespace, of which `/health` says nothing. They find an outage's end themselves. */
const selfChecking = ["", "tokens"];

function LocalState(): VNode | null {
  const { isLocal, region, currentAt } = useShared(localState);
  // A view that reads nothing more, such as that of a chosen decision, would never learn that the outage has ended.
  const asks = isLocal && !selfChecking.includes(address.value.view);
  useResource(
    `${asks}`,
    async (signal) => asks && send({ method: "GET", path: "/health" }, signal).then(noteMajority),
    asks ? undefined : Infinity,
  );
  if (!isLocal) return null;
  return (
    <div class="notice warn local">
      <Icon name="warn" />
      <div>
        <strong>This is the local state of {region ?? "one region"}, because no majority answers</strong>
        <p>
          {currentAt === null ? "Its age is unknown" : ["It was last confirmed at ", <Time at={currentAt} />]}. Newer
          changes may be missing, and nothing can be changed.{" "}
          {address.value.view !== "" && <a href={linkTo("")}>See what to do</a>}
        </p>
      </div>
    </div>
  );
}

function Freshness({
  source,
  updates,
}: {
  readonly source: Resource<unknown>;
  readonly updates: keyof typeof workingLabels;
}): VNode {
  const { at, error } = source;
  const isStale = useIsStale(source);
  const { isPaused, isHeld, isHidden, pace } = useShared(activity);
  const { isLocal } = useShared(localState);
  const [, setNow] = useState(0);
  useEffect(() => {
    const timer = isHidden ? undefined : setInterval(() => setNow(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, [isHidden]);
  const isOld = at !== undefined && Date.now() - at > freshMs;
  const [tone, state] = ((): readonly [Tone, string] => {
    if (pace === "stopped") return ["warn", "Stopped without input"];
    if (isPaused) return ["warn", "Paused"];
    if (isHeld) return ["warn", "Paused while you read"];
    if (error !== undefined && error.status !== 404) return [error.status === 403 ? "off" : "bad", "Not updating"];
    if (at === undefined) return ["off", "Loading"];
    if (isLocal) return ["warn", "Local state"];
    if (isStale && updates === "polled") return ["warn", "No recent answer"];
    return workingLabels[updates];
  })();
  const [day, ...time] = at === undefined ? [] : timeText(at, settings.value.zone).split(" ");
  return (
    <div class="freshness">
      <p>
        <span class={`state ${tone}`}>{state}</span>{" "}
        {at !== undefined && (
          <span class="muted" title={day}>
            {updates === "streamed" ? "last message at" : "as of"}{" "}
            <time dateTime={new Date(at).toISOString()}>{time.join(" ")}</time>
            {isOld && `, ${relativeText(at, Date.now()).replaceAll(" ", "\u00a0")}`}
          </span>
        )}
      </p>
      <button class="plain" aria-label="Pause" title="Pause (p)" aria-pressed={isPaused} onClick={togglePause}>
        <Icon name={isPaused ? "play" : "pause"} />
      </button>
      <button class="plain" aria-label="Refresh" title="Refresh (r)" onClick={refreshForUser}>
        <Icon name="refresh" />
      </button>
    </div>
  );
}
