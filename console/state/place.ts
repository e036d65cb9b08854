/**
 * The user's place in a view: the page of its list, the text of its filter, and its default tab. The place is stored in
 * the browser's history entry, so Back and a reload bring it back.
 * The filter and the tab are also written into the address, so that a link shows the same. Cursors are not, because they expire.
 */
import { useEffect } from "preact/hooks";
import { address, linkWith, parameter, viewIdOf } from "./address.ts";
import { Shared, useShared } from "./shared.ts";

type Values = Readonly<Record<string, unknown>>;

/** A default tab, and the parameter that chooses another. */
interface Tab {
  readonly name: string;
  readonly value: string;
}

const place = new Shared<{ readonly values: Values }>({ values: {} });
let entered = { href: location.href, viewId: "" };

function store(values: Values): void {
  place.update({ values });
  // The browser has moved on, and `enter` will follow.
  if (location.href !== entered.href) return;
  const { filter, tab } = values as { readonly filter?: string; readonly tab?: Tab };
  const query = { ...(tab && parameter(tab.name).text === "" && { [tab.name]: tab.value }), filter };
  try {
    history.replaceState(values, "", (filter ?? tab) === undefined ? null : linkWith(query));
    entered.href = location.href;
  } catch {
    // Safari throws after 100 calls within a few seconds. The next call stores the whole place again.
  }
}

/** A new history entry of the same view, such as another tab, inherits the place. So the filter stays. */
function enter(): void {
  const viewId = viewIdOf(address.value);
  const inherited = viewId === entered.viewId ? place.value.values : {};
  entered = { href: location.href, viewId };
  const filter = parameter("filter").text;
  store({ ...((history.state as Values | null) ?? inherited), ...(filter !== "" && { filter }) });
}

enter();
address.listen(enter);
// A move between two entries with the same address fires no `hashchange`.
addEventListener(
  "popstate",
  () => location.href === entered.href && store((history.state as Values | null) ?? place.value.values),
);

/** Like `useState`, for one part of the place. All components of a view share the part with one name. */
export function usePlace<Value>(name: string, initial: Value): readonly [Value, (value: Value) => void] {
  const value = useShared(place).values[name] as Value | undefined;
  return [value ?? initial, (next) => store({ ...place.value.values, [name]: next })];
}

export const useFilterText = (): readonly [string, (text: string) => void] => usePlace("filter", "");

/**
 * The first `choice` that is defined. It is kept, so that a view does not switch its list when the data changes.
 * @param name the parameter that chooses a tab.
 */
export function useDefaultTab<Value extends string | undefined>(name: string, choice: Value): Value {
  const [kept, keep] = usePlace<Tab | undefined>("tab", undefined);
  useEffect(() => {
    if (kept === undefined && choice !== undefined) keep({ name, value: choice });
  }, [kept, choice]);
  return (kept?.value as Value) ?? choice;
}
