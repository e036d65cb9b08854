/** The switches that hang the regions of a local server, each beside the state that Synod has found out by itself. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { SynodError } from "../../../src/client/error.ts";
import type { StatusJson } from "../../../src/client/json-types.ts";
import { Badge } from "../../parts/inline.tsx";
import { Problem } from "../../parts/problem.tsx";
import { address } from "../../state/address.ts";
import { failureOf, send, write } from "../../state/api.ts";
import { path } from "../../state/names.ts";
import { useJson, useResource } from "../../state/resource.ts";
import { regionsOf } from "../overview/health.ts";

interface Hangs {
  readonly regions: readonly { readonly region: string; readonly hung: boolean }[];
}

/** @returns null if the server has no switches, or none for this API token. The view then does not ask again. */
async function loadHangs(signal: AbortSignal, previous: Hangs | null | undefined): Promise<Hangs | null> {
  if (previous === null) return null;
  try {
    return await send<Hangs>({ method: "GET", path: "/_local/regions", isGlobal: true }, signal);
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
  const [error, setError] = useState<SynodError | null>(null);
  const states = status.data === undefined || status.error !== undefined ? [] : regionsOf(status.data);
  const isNew = status.data?.set.epoch === null && status.data.acceptors.some(({ reachable }) => reachable);
  // The server initializes `default` before a hang.
  const needsFirstWrite = isNew && address.value.namespace !== "default";

  async function turn(region: string, action: "hang" | "resume"): Promise<void> {
    setError(null);
    try {
      await write({ method: "POST", path: path`/_local/regions/${region}/${action}`, isGlobal: true, isUnkeyed: true });
    } catch (thrown) {
      setError(failureOf(thrown));
    }
  }

  return (
    <fieldset class="hangs">
      <legend>Try an outage on this local server</legend>
      <ul>
        {regions.map(({ region, hung }) => {
          const found = states.find(({ name }) => name === region);
          return (
            <li key={region}>
              <button
                type="button"
                role="switch"
                aria-checked={hung}
                onClick={() => void turn(region, hung ? "resume" : "hang")}
              >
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
      {error !== null && <Problem error={error} isWrite />}
    </fieldset>
  );
}
