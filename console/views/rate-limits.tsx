/** The rate limits that are in use, with their permits and a reset. */
import type { VNode } from "preact";
import type { LimitPageJson } from "../../src/client/json-types.ts";
import { Readable } from "../parts/access.tsx";
import { Action } from "../parts/action.tsx";
import { PrefixLookup } from "../parts/controls.tsx";
import { Badge, Code, Meter } from "../parts/inline.tsx";
import { Empty } from "../parts/panel.tsx";
import { ListPanel } from "../parts/table.tsx";
import { View } from "../parts/view.tsx";
import { parameter } from "../state/address.ts";
import { countText, durationText, exactDurationText } from "../state/format.ts";
import { nameOf, path } from "../state/names.ts";
import { useList } from "../state/lists.ts";

type Listed = LimitPageJson["limits"][number];

const remainingOf = ({ limit, remaining }: Listed): VNode => (
  <span class="named">
    <Meter share={remaining / limit} tone="busy" />
    {countText(remaining)}
  </span>
);

const stateOf = ({ allowed, retryAfter }: Listed): VNode =>
  allowed ? <Badge tone="good">allows</Badge> : <Badge tone="warn">refuses for {durationText(retryAfter)}</Badge>;

const resetOf = ({ name }: Listed): VNode => (
  <Action
    label="Reset"
    subject={name}
    kind="danger"
    request={{ method: "DELETE", path: path`/limits/${nameOf(name)}` }}
    question={
      <>
        Make all permits of <Code of={name} /> available again? Clients may repeat an earlier refusal for up to 2
        minutes.
      </>
    }
    done="The limit is reset"
  />
);

export function RateLimits(): VNode {
  const list = useList("/limits", { prefix: parameter("prefix"), limit: 200 }, ({ limits }: LimitPageJson) => limits);
  const about = "The names whose permits are in use, with the limit of their last allowed call";
  return (
    <View title="Rate limits" about={about} source={list}>
      <ListPanel
        title="Rate limits"
        list={list}
        tools={<PrefixLookup />}
        empty={
          parameter("prefix").text === "" ? (
            <Empty command="synod limit take login/ada --limit 5 --per 60">No rate limit is in use.</Empty>
          ) : (
            <Empty>No name begins with this prefix.</Empty>
          )
        }
        idOf={({ name }) => name}
        troubles={[({ allowed }) => !allowed]}
        columns={[
          ["Name", ({ name }) => <Code of={name} />, "wide"],
          ["Limit", ({ limit, per }) => `${countText(limit)} in ${exactDurationText(per)}`, "number"],
          ["Remaining", remainingOf],
          ["State", stateOf],
          ["Actions", resetOf, "actions"],
        ]}
      />
      {list.error?.status === 403 && <Readable on="limits" />}
    </View>
  );
}
