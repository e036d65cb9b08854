/** The list of decisions with the form for a proposal, and one decision, which the view awaits if it has no value yet. */
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import type { DecisionJson, DecisionPageJson, QuotaJson } from "../../../src/client/json-types.ts";
import { decodeValue } from "../../../src/client/keys/encoding.ts";
import { Readable } from "../../parts/access.tsx";
import { Lookup, PrefixLookup } from "../../parts/controls.tsx";
import { Code } from "../../parts/inline.tsx";
import { Empty, Facts, Loaded, Panel } from "../../parts/panel.tsx";
import { ListPanel } from "../../parts/table.tsx";
import { Value } from "../../parts/value.tsx";
import { View } from "../../parts/view.tsx";
import { useRules } from "../../state/access.ts";
import { linkTo, parameter } from "../../state/address.ts";
import { send } from "../../state/api.ts";
import { storageText } from "../../state/format.ts";
import { path, type Name } from "../../state/names.ts";
import { useList, type Page } from "../../state/lists.ts";
import { defaultIntervalMs, graceMs, useJson, useResource, type Resource } from "../../state/resource.ts";
import { Majority, useRegions } from "./majority.tsx";
import { ChosenValue, Proposal } from "./proposal.tsx";

const about = "A decision is a value that is chosen once, and never changes";

const lookup = (value: string): VNode => (
  <Lookup label="Id of a decision" action="Look up" value={value} linkOf={(id) => linkTo("decisions", id)} />
);

/** Shows nothing if the size cannot be read, because the list does not depend on it. */
function Size(): VNode | null {
  const { decisionBytes = null, decisions = false, quotaBytes = 0 } = useJson<QuotaJson>("/quota", 10_000).data ?? {};
  if (decisionBytes === null) return null;
  return (
    <>
      <br />
      All decisions take {storageText(decisionBytes)}
      {decisions && ` of ${storageText(quotaBytes)} allowed`}
      {decisions && decisionBytes >= quotaBytes && <span class="error">, so new ones are refused</span>}
    </>
  );
}

const charactersPerInterval = 100_000;

/** Every acceptor reads the values of a page, so a large page is polled less often: one of 1 MB every 30 s. */
function intervalOf(page: Page<DecisionJson> | undefined): number {
  const characters = page?.rows.reduce((sum, { value }) => sum + value.length, 0) ?? 0;
  return defaultIntervalMs * Math.max(1, characters / charactersPerInterval);
}

export function Decisions(): VNode {
  const mayReadSize = useRules("store", "read")?.length !== 0;
  const prefix = parameter("prefix");
  const list = useList("/decisions", { prefix, limit: 100 }, ({ decisions }: DecisionPageJson) => decisions, {
    intervalMs: intervalOf,
  });
  return (
    <View title="Decisions" about={[about, mayReadSize && <Size />]} tools={lookup("")} source={list}>
      <Panel title="Propose a value">
        <Proposal key={parameter("id").text} id={parameter("id").text} />
      </Panel>
      <ListPanel
        title="Decisions"
        list={list}
        tools={<PrefixLookup />}
        empty={
          prefix.text === "" ? (
            <Empty command="synod decide order-7 shipped">No value has been chosen yet.</Empty>
          ) : (
            <Empty>No id begins with this prefix.</Empty>
          )
        }
        idOf={({ id }) => id}
        columns={[
          ["Id", ({ id }) => <Code of={id} href={linkTo("decisions", id)} />],
          ["Value", (decision) => <ChosenValue of={decision} />, "wide"],
        ]}
      />
      {list.error?.status === 403 && <Readable on="decisions" />}
    </View>
  );
}

/** In seconds, and below the timeout of the console's requests. */
const wait = 10;

/** Reads the decision, and then waits while it has no value, or while no majority answers. A chosen value is not requested again. */
function useDecision(name: Name): Resource<DecisionJson> {
  const own = path`/decisions/${name}`;
  const first = useJson<DecisionJson>(own, Infinity);
  const isOpen = first.error?.code === "decision-not-found" || first.error?.retryable === true;
  const awaited = useResource<DecisionJson | undefined>(
    `${own} ${isOpen}`,
    async (signal, chosen) =>
      chosen ?? (isOpen ? send({ method: "GET", path: `${own}?wait=${wait}` }, signal) : undefined),
    isOpen ? 1_000 : Infinity,
  );
  if (!isOpen) return first;
  // The server holds each request for the time of the wait.
  const freshUntil = (awaited.freshUntil ?? (first.at ?? 0) + graceMs) + wait * 1000;
  return {
    ...((awaited.data ?? awaited.error) === undefined ? first : { ...awaited, data: awaited.data }),
    freshUntil,
  };
}

export function Decision({ name }: { readonly name: Name }): VNode {
  const decision = useDecision(name);
  const { data, error } = decision;
  const regions = useRegions();
  const bytes = useMemo(() => decodeValue(data?.value ?? "", data?.encoding), [data]);
  return (
    <View
      title={name}
      above={[["Decisions", linkTo("decisions")]]}
      about={about}
      source={decision}
      updates={error?.code === "decision-not-found" ? "polled" : "never"}
    >
      <Panel title="Decision" tools={lookup(name.text)}>
        {error?.code === "decision-not-found" ? (
          <Empty>
            No value has been chosen under this id. This view waits for one.{" "}
            <a href={linkTo("decisions", null, { id: name })}>Propose a value</a>
          </Empty>
        ) : (
          <Loaded from={decision}>
            {({ ballot, acceptors }) => (
              <>
                <Value bytes={bytes} name={name.text} />
                <div class="form">
                  <Majority voters={acceptors} regions={regions} />
                </div>
                <Facts of={{ Round: ballot.round, Proposer: <Code of={ballot.proposer} /> }} />
              </>
            )}
          </Loaded>
        )}
      </Panel>
    </View>
  );
}
