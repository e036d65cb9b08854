/** Leases with their remaining time, and one lease with its keys. */
import type { VNode } from "preact";
import type { LeaseJson, LeasePageJson } from "../../src/client/json-types.ts";
import { Action } from "../parts/action.tsx";
import { Code, Meter } from "../parts/inline.tsx";
import { Empty, Facts, Loaded, Panel } from "../parts/panel.tsx";
import { ListPanel } from "../parts/table.tsx";
import { View } from "../parts/view.tsx";
import { go, linkTo } from "../state/address.ts";
import { countText, durationText, exactDurationText, plural } from "../state/format.ts";
import { nameOf, path, type Name } from "../state/names.ts";
import { useList, usePages } from "../state/lists.ts";
import { useJson } from "../state/resource.ts";
import type { Check } from "../state/writes.ts";

/** The API lists at most this many keys of a lease, and does not count the others. */
const listedKeys = 10_000;

const remainingOf = ({ ttl, remaining }: Pick<LeaseJson, "ttl" | "remaining">): VNode => (
  <span class="named">
    <Meter share={remaining / ttl} tone="busy" />
    {durationText(remaining)}
  </span>
);

const idOfKey = ({ key, keyEncoding }: NonNullable<LeaseJson["keys"]>[number]): string => `${keyEncoding} ${key}`;

export function Leases(): VNode {
  const list = useList("/leases", { limit: 500 }, ({ leases }: LeasePageJson) => leases);
  return (
    <View title="Leases" about="A lease ends unless it is renewed, and its keys end with it" source={list}>
      <ListPanel
        title="Leases"
        list={list}
        empty={<Empty command="synod kv put greeting hello --ttl 60">This namespace has no leases.</Empty>}
        idOf={({ id }) => id}
        textOf={({ id }) => id}
        columns={[
          ["Lease", ({ id }) => <Code of={id} href={linkTo("leases", id)} />, "wide"],
          ["Time to live", ({ ttl }) => exactDurationText(ttl), "number"],
          ["Remaining", remainingOf],
        ]}
      />
    </View>
  );
}

export function Lease({ name }: { readonly name: Name }): VNode {
  const lease = useJson<LeaseJson>(path`/leases/${name}?keys=true`);
  const keys = lease.data?.keys ?? [];
  const list = usePages({ data: keys }, 500, ({ key }) => key);
  const isCut = keys.length >= listedKeys;
  const count = `${isCut ? "at least " : ""}${countText(keys.length)}`;
  async function findChange({ find, isInsisting }: Check): Promise<string | null> {
    if (isInsisting) return null;
    const seen = new Set(keys.map(idOfKey));
    const now = await find<LeaseJson>(path`/leases/${name}?keys=true`);
    const added = now?.keys?.filter((one) => !seen.has(idOfKey(one))) ?? [];
    return added.length === 0
      ? null
      : `the lease has got ${plural(added.length, "further key")}, such as ${added[0]?.key}`;
  }
  const revoke = lease.data !== undefined && (
    <Action
      label="Revoke"
      subject={name.text}
      kind="danger"
      request={{ method: "DELETE", path: path`/leases/${name}` }}
      findChange={findChange}
      question={`Revoke lease ${name.text}, and delete all keys tied to it (${count} at present)?`}
      done="The lease is revoked"
      after={() => go(linkTo("leases"))}
    />
  );
  return (
    <View title={name} above={[["Leases", linkTo("leases")]]} source={lease} tools={revoke}>
      <Panel title="Lease">
        <Loaded from={lease}>
          {(json) => <Facts of={{ "Time to live": exactDurationText(json.ttl), Remaining: remainingOf(json) }} />}
        </Loaded>
      </Panel>
      {lease.data !== undefined && (
        <ListPanel
          title={isCut ? `The first ${countText(keys.length)} keys` : "Keys"}
          list={list}
          empty={<Empty>No key is tied to this lease.</Empty>}
          textOf={({ key }) => key}
          idOf={idOfKey}
          columns={[
            [
              "Key",
              ({ key, keyEncoding }) => (
                <Code of={nameOf(key, keyEncoding)} href={linkTo("keys", nameOf(key, keyEncoding))} />
              ),
            ],
          ]}
        />
      )}
    </View>
  );
}
