/**
 * Decides when the console may send requests, and when the displayed data may change. A hidden or unattended tab sends
 * nothing, because polling would keep an idle namespace awake.
 */
import { session } from "./settings.ts";
import { Shared } from "./shared.ts";

/** After this time without input, a pointer that rests on a row no longer pauses updates. */
const restingAfterMs = 10_000;
const slowAfterMs = 60_000;
const stopAfterMs = 15 * 60_000;

interface Activity {
  readonly isHidden: boolean;
  /** How often views poll. It depends on the time since the user's last input. */
  readonly pace: "full" | "slow" | "stopped";
  /** The user has paused updates. */
  readonly isPaused: boolean;
  /**
   * Updates are held while the user points at a row, has focused one, or has selected text. The hold ends after a time
   * without input.
   */
  readonly isHeld: boolean;
  /** Counts refreshes. Each increase reloads the view's data, even while updates are paused or held. */
  readonly refreshes: number;
  /** Counts the refreshes that the user has asked for. A write, or a return to the tab, causes the others. */
  readonly userRefreshes: number;
}

export const activity = new Shared<Activity>({
  isHidden: document.hidden,
  pace: "full",
  isPaused: false,
  isHeld: false,
  refreshes: 0,
  userRefreshes: 0,
});

export const mayRequest = (): boolean =>
  !activity.value.isHidden && activity.value.pace !== "stopped" && session.value.refusal === null;

export const isFrozen = (): boolean => activity.value.isPaused || activity.value.isHeld;

export const refresh = (): void => activity.update({ refreshes: activity.value.refreshes + 1 });

export function refreshForUser(): void {
  const { refreshes, userRefreshes } = activity.value;
  activity.update({ refreshes: refreshes + 1, userRefreshes: userRefreshes + 1 });
}

export const togglePause = (): void => activity.update({ isPaused: !activity.value.isPaused });

/** Calls the listener whenever `mayRequest` or `isFrozen` may have changed. @returns a function that removes it. */
export function onActivity(listener: () => void): () => void {
  const removers = [activity.listen(listener), session.listen(listener)];
  return () => removers.forEach((remove) => remove());
}

let pointed: EventTarget | null = null;

const isInRow = (target: EventTarget | null): boolean =>
  target instanceof Element && target.isConnected && target.closest("main tbody") !== null;

function setPace(pace: Activity["pace"]): void {
  const isSelected = getSelection()?.isCollapsed === false;
  const isReading = isSelected || isInRow(pointed) || isInRow(document.querySelector(":focus-visible"));
  activity.update({ pace, isHeld: isReading && pace === "full" });
}

/** Recomputes `isHeld`. Also runs after rendering: browsers send no event when a hovered or focused row is removed. */
export const checkHold = (): void => setPace(activity.value.pace);

function point(target: EventTarget | null): void {
  pointed = target;
  checkHold();
}

let timers: readonly number[] = [];

function noteInput(): void {
  timers.forEach((timer) => clearTimeout(timer));
  timers = [
    setTimeout(() => point(null), restingAfterMs),
    setTimeout(() => setPace("slow"), slowAfterMs),
    setTimeout(() => setPace("stopped"), stopAfterMs),
  ];
  setPace("full");
}

export function followActivity(): void {
  noteInput();
  for (const type of ["pointermove", "pointerdown", "keydown", "wheel", "focusin"]) {
    addEventListener(type, noteInput, { passive: true });
  }
  document.addEventListener("visibilitychange", () => {
    const { isPaused, refreshes } = activity.value;
    if (!document.hidden) noteInput();
    activity.update({ isHidden: document.hidden, refreshes: refreshes + (document.hidden || isPaused ? 0 : 1) });
  });
  addEventListener("pointermove", (event) => point(event.pointerType === "touch" ? null : event.target));
  document.documentElement.addEventListener("pointerleave", () => point(null));
  for (const type of ["focusin", "focusout", "selectionchange"]) document.addEventListener(type, checkHold);
}
