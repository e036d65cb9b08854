/**
 * The user's place in a view: the page of its list, the text of its filter, and its default tab. The place is stored in
 * the browser's history entry, so Back and a reload bring it back. It is not in the address, because cursors expire.
 */
import { useEffect } from "preact/hooks";
import { address, viewIdOf } from "./address.ts";
import { Shared, useShared } from "./shared.ts";

type Values = Readonly<Record<string, unknown>>;

const place = new Shared<{ readonly values: Values }>({ values: {} });
let entered = { href: location.href, viewId: "" };

function store(values: Values): void {
  place.update({ values });
  try {
    history.replaceState(values, "");
  } catch {
    // Safari throws after 100 calls within a few seconds. The next call stores the whole place again.
  }
}

/** A new history entry of the same view, such as another tab, inherits the place. So the filter stays. */
function enter(): void {
  const viewId = viewIdOf(address.value);
  const inherited = viewId === entered.viewId ? place.value.values : {};
  entered = { href: location.href, viewId };
  store((history.state as Values | null) ?? inherited);
}

enter();
address.listen(enter);
// A move between two entries with the same address fires no `hashchange`.
addEventListener("popstate", () => location.href === entered.href && enter());

/** Like `useState`, for one part of the place. All components of a view share the part with one name. */
export function usePlace<Value>(name: string, initial: Value): readonly [Value, (value: Value) => void] {
  const value = useShared(place).values[name] as Value | undefined;
  return [value ?? initial, (next) => store({ ...place.value.values, [name]: next })];
}

export const useFilterText = (): readonly [string, (text: string) => void] => usePlace("filter", "");

/** The first `choice` that is defined. It is kept, so that a view does not switch its list when the data changes. */
export function useDefaultTab<Tab extends string | undefined>(choice: Tab): Tab {
  const [kept, keep] = usePlace<Tab | undefined>("tab", undefined);
  useEffect(() => {
    if (kept === undefined && choice !== undefined) keep(choice);
  }, [kept, choice]);
  return kept ?? choice;
}
