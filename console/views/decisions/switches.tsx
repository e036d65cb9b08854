/** The switches that hang the regions of a local server, each beside the state that Synod has found out by itself. */
import type { VNode } from "preact";
import { SynodError } from "../../../src/client/error.ts";
import type { StatusJson } from "../../../src/client/json-types.ts";
import { Badge } from "../../parts/inline.tsx";
import { FailureNotice, useWriter } from "../../parts/outcomes.tsx";
import { address } from "../../state/address.ts";
import { send } from "../../state/api.ts";
import { path } from "../../state/names.ts";
import { useIsStale, useJson, useResource } from "../../state/resource.ts";
import { regionsOf } from "../overview/health.ts";

interface Hangs {
  readonly regions: readonly { readonly region: string; readonly hung: boolean }[];
}

/** @returns null if the server has no switches, or none for this API token. The view then does not ask again. */
async function loadHangs(signal: AbortSignal, previous: Hangs | null | undefined): Promise<Hangs | null> {
  if (previous === null) return null;
  try {
    return await send<Hangs>({ method: "GET", path: "/_local/regions", namespace: "default" }, signal);
  } catch (error) {
    if (SynodError.is(error) && [401, 403, 404].includes(error.status)) return null;
    throw error;
  }
}

export function RegionSwitches(): VNode | null {
  const { data } = useResource("hangs", loadHangs);
  return data ? <Switches regions={data.regions} /> : null;
}

function Switches({ regions }: Hangs): VNode {
  const status = useJson<StatusJson>("/status", 1_000);
  const { failure, submit } = useWriter();
  const states = useIsStale(status) || status.data === undefined ? [] : regionsOf(status.data);
  const isNew = status.data?.set.epoch === null && status.data.acceptors.some(({ reachable }) => reachable);
  // The server initializes `default` before a hang.
  const needsFirstWrite = isNew && address.value.namespace !== "default";

  function turn(region: string, hung: boolean): void {
    const at = path`/_local/regions/${region}/${hung ? "resume" : "hang"}`;
    void submit({
      label: hung ? "Resume" : "Hang",
      subject: region,
      request: { method: "POST", path: at, namespace: "default", isUnkeyed: true },
      done: hung ? "The region answers again" : "The region hangs",
    });
  }

  return (
    <fieldset class="hangs">
      <legend>Try an outage on this local server</legend>
      <ul>
        {regions.map(({ region, hung }) => {
          const found = states.find(({ name }) => name === region);
          return (
            <li key={region}>
              <button type="button" role="switch" aria-checked={hung} onClick={() => turn(region, hung)}>
                <span class="track" />
                Hang {region}
              </button>
              {found !== undefined && <Badge tone={found.tone}>{found.state}</Badge>}
            </li>
          );
        })}
      </ul>
      <p class="muted">
        {needsFirstWrite
          ? "Propose a value before you hang a region: the first write of a namespace needs all regions."
          : "Hang a region, and propose under a new id. Synod is not told, and finds out by itself."}
      </p>
      {failure !== null && <FailureNotice of={failure} />}
    </fieldset>
  );
}
