/** Whether the console shows the state of one replica, because no majority confirms reads. `api.ts` sets it. */
import { address } from "./address.ts";
import { Shared } from "./shared.ts";

interface LocalState {
  readonly isLocal: boolean;
  /** The region whose replica answered the last local read. */
  readonly region: string | null;
  /** When that replica last knew its state to be current, in ms since 1970. Null: it does not know. */
  readonly currentAt: number | null;
}

const confirmed: LocalState = { isLocal: false, region: null, currentAt: null };

export const localState = new Shared<LocalState>(confirmed);

export const noteMajority = (): void => localState.update(confirmed);

/** @param headers those of a response to a local read. */
export function noteLocal(headers: Headers): void {
  const ageMs = Number(headers.get("synod-age") ?? NaN);
  if (!headers.has("synod-region")) return localState.update({ isLocal: true });
  const currentAt = Number.isNaN(ageMs) ? null : Date.now() - ageMs;
  localState.update({ isLocal: true, region: headers.get("synod-region"), currentAt });
}

// Each namespace has its own acceptors.
let { namespace } = address.value;
address.listen(() => {
  if (address.value.namespace !== namespace) noteMajority();
  ({ namespace } = address.value);
});
