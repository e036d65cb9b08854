/** Workflows, and one workflow with its steps and its runs by state. */
import type { VNode } from "preact";
import type {
  AttentionJson,
  RunPageJson,
  WorkflowJson,
  WorkflowPageJson,
  WorkflowVersionJson,
} from "../../../src/client/json-types.ts";
import { Tabs } from "../../parts/controls.tsx";
import { Badge, Code, State, Time, timeForms } from "../../parts/inline.tsx";
import { Empty, Loaded, Panel } from "../../parts/panel.tsx";
import { ListPanel } from "../../parts/table.tsx";
import { Clipped } from "../../parts/clipped.tsx";
import { View } from "../../parts/view.tsx";
import { linkTo, parameter } from "../../state/address.ts";
import { capitalized, durationText, plural } from "../../state/format.ts";
import { path, type Name } from "../../state/names.ts";
import { useList } from "../../state/lists.ts";
import { useDefaultTab } from "../../state/place.ts";
import { useJson } from "../../state/resource.ts";
import { Graph } from "./graph.tsx";
import { chosenOrder, IdLookup, OrderSwitch, useSearch } from "./search.tsx";
import { Why } from "./waiting.tsx";

const states = ["running", "done", "failed", "cancelled"] as const;

/** `/attention` reads much, and the list needs it only for its order. */
const attentionIntervalMs = 60_000;

export const durationOf = ({ createdAt, endedAt = Date.now() }: RunPageJson["runs"][number]): string =>
  durationText((endedAt - createdAt) / 1000);

export function Workflows(): VNode {
  const list = useList("/workflows", { limit: 500 }, ({ workflows }: WorkflowPageJson) => workflows);
  // The list of workflows says nothing about their runs.
  const attention = useJson<AttentionJson>("/attention", attentionIntervalMs);
  const failuresOf = ({ workflow }: WorkflowVersionJson): number =>
    attention.data?.items.find(({ kind, name }) => kind === "failed-runs" && name === workflow)?.count ?? 0;
  const nameCell = (row: WorkflowVersionJson): VNode => (
    <>
      <Code of={row.workflow} href={linkTo("workflows", row.workflow)} />{" "}
      {failuresOf(row) > 0 && <Badge tone="bad">{plural(failuresOf(row), "failed run")}</Badge>}
    </>
  );
  return (
    <View
      title="Workflows"
      about="Dependent steps, whose runs add jobs to queues"
      source={list}
      tools={<IdLookup kind="run" />}
    >
      <ListPanel
        title="Workflows"
        list={list}
        empty={<Empty>This namespace has no workflows.</Empty>}
        idOf={({ workflow }) => workflow}
        textOf={({ workflow }) => workflow}
        troubles={[(row) => failuresOf(row) > 0]}
        columns={[
          ["Workflow", nameCell, "wide"],
          ["Version", ({ version }) => version, "number"],
        ]}
      />
    </View>
  );
}

export function Workflow({ name }: { readonly name: Name }): VNode {
  const workflow = useJson<WorkflowJson>(path`/workflows/${name}`);
  const { data, error } = workflow;
  return (
    <View
      title={name}
      above={[["Workflows", linkTo("workflows")]]}
      about={data && `Version ${data.version}`}
      source={workflow}
    >
      <Panel title="Steps">
        <Loaded from={workflow}>{({ steps }) => <Graph steps={steps} />}</Loaded>
      </Panel>
      {/* Also shown after a 404, because the runs of a deleted workflow continue. */}
      {(data !== undefined || error?.status === 404) && <Runs name={name} counts={data?.runs} />}
    </View>
  );
}

function Runs({ name, counts }: { readonly name: Name; readonly counts: WorkflowJson["runs"] | undefined }): VNode {
  const first = useDefaultTab(
    "state",
    (["failed", ...states] as const).find((one) => (counts?.[one] ?? 0) > 0) ?? "running",
  );
  const state = states.find((one) => one === parameter("state").text) ?? first;
  const at = path`/workflows/${name}/runs`;
  const list = useList(at, { state, order: chosenOrder(), limit: 100 }, ({ runs }: RunPageJson) => runs);
  const found = useSearch<RunPageJson["runs"][number]>("runs", at, name.text);
  return (
    <>
      <div class="list-tabs">
        <Tabs name="state" current={state} tabs={states.map((one) => [one, counts?.[one]])} />
        <OrderSwitch />
      </div>
      <ListPanel
        key={state}
        title={state === "running" ? "Runs in progress" : `${capitalized(state)} runs`}
        list={list}
        found={found}
        empty={<Empty>No run of this workflow is {state}.</Empty>}
        idOf={({ id }) => id}
        textOf={({ id, key, error, waiting, createdAt }) =>
          [id, key, error, waiting?.message, timeForms(createdAt)].join(" ")
        }
        columns={[
          ["Run", ({ id }) => <Code of={id} href={linkTo("runs", id)} />],
          ["State", (run) => <State state={run.state} />],
          state === "failed"
            ? ["Error", ({ error = "" }) => <Clipped class="error" text={error} />, "wide"]
            : [
                state === "running" ? "Key and reason" : "Key",
                ({ key, waiting }) => (
                  <>
                    {key && <Code of={key} />}
                    <Why of={waiting} />
                  </>
                ),
                "wide",
              ],
          ["Duration", durationOf, "number"],
          ["Started", ({ createdAt }) => <Time at={createdAt} />],
        ]}
      />
    </>
  );
}
