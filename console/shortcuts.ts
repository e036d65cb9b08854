/** Keyboard shortcuts. They are single letters, so a setting switches them off (WCAG 2.1.4). */
import { sections } from "./sections.ts";
import { refreshForUser, togglePause } from "./state/activity.ts";
import { go, linkTo } from "./state/address.ts";
import { settings } from "./state/settings.ts";

export const shortcuts: readonly (readonly [keys: string, effect: string])[] = [
  ["/", "Search"],
  ["r", "Refresh"],
  ["p", "Pause or continue"],
  ["?", "Settings"],
  ...sections.map(({ letter, title }) => [`g ${letter}`, title] as const),
];

/** @returns a function that removes the listener. */
export function followShortcuts(showHelp: () => void): () => void {
  const search = (): void => document.querySelector<HTMLElement>("main input[type=search]")?.focus();
  const actions: Readonly<Record<string, () => void>> = {
    r: refreshForUser,
    p: togglePause,
    "/": search,
    "?": showHelp,
  };
  let previous = "";
  const listener = (event: KeyboardEvent): void => {
    const { key, target, ctrlKey, metaKey, altKey } = event;
    const isTyping = target instanceof Element && target.closest("input, textarea, select, dialog") !== null;
    if (settings.value.shortcuts === "off" || isTyping || ctrlKey || metaKey || altKey) return;
    const section = previous === "g" ? sections.find(({ letter }) => letter === key) : undefined;
    const action = section === undefined ? actions[key] : (): void => go(linkTo(section.view));
    previous = key;
    if (action === undefined) return;
    event.preventDefault();
    action();
  };
  addEventListener("keydown", listener);
  return () => removeEventListener("keydown", listener);
}
