/** Draws the regions that have confirmed a decision, and explains why the others are not needed. */
import type { VNode } from "preact";
import type { AcceptorStatusJson, StatusJson } from "../../../src/client/json-types.ts";
import { Icon } from "../../parts/icon.tsx";
import type { Tone } from "../../parts/inline.tsx";
import { useRules } from "../../state/access.ts";
import { send } from "../../state/api.ts";
import { plural } from "../../state/format.ts";
import { useResource } from "../../state/resource.ts";

/** The namespace's regions. Empty until they are loaded, and if the API token may not read them. */
export function useRegions(): readonly AcceptorStatusJson[] {
  const mayRead = useRules("store", "read")?.length !== 0;
  const load = async (signal: AbortSignal): Promise<StatusJson | undefined> =>
    mayRead ? send({ method: "GET", path: "/status" }, signal) : undefined;
  return useResource(`regions ${mayRead}`, load, Infinity).data?.acceptors ?? [];
}

/** Names the regions that do not answer now. Says nothing if the API token may not read them. */
export function SilentRegions({ namespace }: { readonly namespace: string }): VNode | null {
  const { data } = useResource(
    namespace,
    async (signal) => send<StatusJson>({ method: "GET", path: "/status", namespace }, signal),
    Infinity,
  );
  const silent = data?.acceptors.filter(({ reachable }) => !reachable).map(({ region }) => region) ?? [];
  if (silent.length === 0) return null;
  return (
    <strong>
      {new Intl.ListFormat("en").format(silent)} {silent.length === 1 ? "does" : "do"} not answer.{" "}
    </strong>
  );
}

interface Props {
  /** The regions whose votes the server has seen. */
  readonly voters: readonly string[];
  readonly regions: readonly AcceptorStatusJson[];
}

export function Majority({ voters, regions }: Props): VNode {
  // A value may have been chosen before a change of the regions.
  const isKnown = voters.every((voter) => regions.some(({ region }) => region === voter));
  const drawn = isKnown ? regions : voters.map((region) => ({ region, reachable: true }));
  const count = isKnown ? `${voters.length} of ${plural(regions.length, "region")}` : plural(voters.length, "region");
  return (
    <div class="majority">
      <strong>Confirmed by {count}, a majority</strong>
      <ul>
        {drawn.map(({ region, reachable }) => {
          const other: readonly [Tone, string] = reachable ? ["off", "Not needed"] : ["warn", "Unreachable"];
          const [tone, state] = voters.includes(region) ? (["good", "Confirmed"] as const) : other;
          return (
            <li key={region} class={tone}>
              <Icon name={tone} />
              <strong>{region}</strong> <small>{state}</small>
            </li>
          );
        })}
      </ul>
      <p class="muted">
        Synod responds as soon as a majority has stored the value, so one slow region delays nobody. Any other region
        gets the value too.
      </p>
    </div>
  );
}
