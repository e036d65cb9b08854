/** The job at which a step of a run has failed, with its item. The step's list may show it only on a later page. */
import type { VNode } from "preact";
import type { JobJson, RunStepJson } from "../../../src/client/json-types.ts";
import { Clipped } from "../../parts/clipped.tsx";
import { Code } from "../../parts/inline.tsx";
import { Facts, Panel } from "../../parts/panel.tsx";
import { JsonPreview } from "../../parts/value.tsx";
import { linkTo } from "../../state/address.ts";
import { path } from "../../state/names.ts";
import { useJson } from "../../state/resource.ts";

interface Props {
  readonly step: string;
  readonly job: NonNullable<RunStepJson["failedJob"]>;
  readonly error: string | undefined;
}

export function FailedJob({ step, job: { id, index }, error }: Props): VNode {
  // The job may be deleted, or hidden from the API token. The panel then shows only what the run has.
  const { data: job } = useJson<JobJson>(path`/jobs/${id}`, Infinity);
  const { item, items } = (job?.data ?? {}) as { readonly item?: unknown; readonly items?: unknown };
  const message = error ?? job?.errors?.at(-1)?.message;
  return (
    <Panel title={`Failed job of step ${step}`}>
      <Facts
        of={{
          "No.": index,
          Job: <Code of={id} href={linkTo("jobs", id)} />,
          Item: item !== undefined && <JsonPreview of={item} />,
          Items: items !== undefined && <JsonPreview of={items} />,
          Error: message !== undefined && <Clipped class="error" text={message} />,
        }}
      />
    </Panel>
  );
}
