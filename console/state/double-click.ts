/**
 * Drops the second click of a double click, if the first has changed what it would do. By then a list may be sorted
 * again, Pause may have become Resume, or a dialog may have put its button under the pointer. Clicks at other places
 * and single presses of a key always count. So do repeated clicks on a button that writes nothing, such as Next.
 */

/** Systems allow 500 ms by default. A longer setting shows in the `detail` of the click. */
const doubleClickMs = 600;
/** A finger does not hit the same point twice. The buttons of two rows are further apart than this. */
const samePlacePixels = 16;

interface Click {
  readonly event: MouseEvent;
  readonly control: Element;
  readonly label: string;
  hasWritten: boolean;
}

/** The last click that counted. */
let first: Click | null = null;

/** `write` calls this. */
export function noteWrite(): void {
  if (first !== null) first.hasWritten = true;
}

function isSecond(event: MouseEvent, { timeStamp, clientX, clientY }: MouseEvent): boolean {
  const isNear = Math.hypot(event.clientX - clientX, event.clientY - clientY) <= samePlacePixels;
  return event.detail > 1 || (isNear && event.timeStamp - timeStamp < doubleClickMs);
}

function judge(event: MouseEvent): void {
  // A key and a script click without `detail`.
  if (event.detail === 0 || !(event.target instanceof Element)) return;
  const control = event.target.closest("button, label, a") ?? event.target;
  const label = control.textContent;

  if (first !== null && isSecond(event, first.event)) {
    const isHarmless = control === first.control && label === first.label;
    if (first.hasWritten || !isHarmless) {
      event.preventDefault();
      return event.stopPropagation();
    }
  }
  first = { event, control, label, hasWritten: false };
}

/** A key that is held down repeats, and each Enter would press a button or send a form. */
function dropHeldEnter(event: KeyboardEvent): void {
  if (event.repeat && event.key === "Enter" && !(event.target instanceof HTMLTextAreaElement)) event.preventDefault();
}

export function followClicks(): void {
  addEventListener("click", judge, { capture: true });
  addEventListener("keydown", dropHeldEnter, { capture: true });
}
