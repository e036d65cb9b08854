/** Keeps the keyboard's focus on the page when the focused element goes. */

/** Tells keyboards and screen readers where the view begins. */
export const focusTitle = (): void => document.querySelector<HTMLElement>("main h1")?.focus({ preventScroll: true });

/** After a write, the row or the button that had the focus may be removed. Its panel then gets the focus. */
export function followFocus(): void {
  let last: { readonly element: Element; readonly panel: HTMLElement | null } | null = null;
  addEventListener("pointerdown", () => (last = null));
  addEventListener("focusin", ({ target }) => {
    if (target instanceof Element) last = { element: target, panel: target.closest("section.panel") };
  });
  new MutationObserver(() => {
    if (last === null || last.element.isConnected || document.activeElement !== document.body) return;
    if (last.panel?.isConnected === true) last.panel.focus({ preventScroll: true });
    else focusTitle();
  }).observe(document.body, { childList: true, subtree: true });
}
