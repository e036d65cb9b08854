/** The keys below a prefix, as folders or flat. The list loads no values. */
import type { VNode } from "preact";
import type { KeyPageJson } from "../../../src/client/json-types.ts";
import { NewLink, Readable } from "../../parts/access.tsx";
import { PrefixLookup, Tabs } from "../../parts/controls.tsx";
import { Icon } from "../../parts/icon.tsx";
import { Code, Time } from "../../parts/inline.tsx";
import { Empty } from "../../parts/panel.tsx";
import { ListPanel } from "../../parts/table.tsx";
import { fixedPageNote, View } from "../../parts/view.tsx";
import { linkTo, linkWith, parameter } from "../../state/address.ts";
import { bytesText } from "../../state/format.ts";
import { nameOf, nameOfBytes, type Name } from "../../state/names.ts";
import { useList } from "../../state/lists.ts";

/** A row without `entry` is a folder. */
interface Row {
  readonly name: Name;
  readonly entry?: KeyPageJson["keys"][number];
}

const slash = 0x2f;
const shownFolders = 4;

/** The breadcrumb of a key: links to the list of all keys, and to the innermost folders that contain the key. */
export function foldersAbove({ bytes }: Name): readonly (readonly [string, string])[] {
  const ends = [...bytes.slice(0, -1)].flatMap((byte, at) => (byte === slash ? at + 1 : []));
  const folders = ends.map((end, at) => {
    const label = nameOfBytes(bytes.slice(ends[at - 1] ?? 0, end)).text;
    return [label.slice(0, -1) || "/", linkTo("keys", null, { prefix: nameOfBytes(bytes.slice(0, end)) })] as const;
  });
  return [["Keys", linkTo("keys")], ...folders.slice(-shownFolders)];
}

const rowsOf = ({ keys, folders = [] }: KeyPageJson): readonly Row[] => [
  ...folders.map(({ prefix, prefixEncoding }) => ({ name: nameOf(prefix, prefixEncoding) })),
  ...keys.map((entry) => ({ name: nameOf(entry.key, entry.keyEncoding), entry })),
];

export function Keys(): VNode {
  const [prefix, show] = [parameter("prefix"), parameter("show").text === "flat" ? "flat" : "folders"];
  const query = { prefix, separator: show === "flat" ? "" : "/", keysOnly: true, limit: 200 };
  const list = useList("/kv", query, rowsOf, { keepsRevision: true });
  const isRoot = prefix.text === "";
  const about = isRoot ? "Values with revisions and history" : "The keys that begin with this prefix";
  const nameCell = ({ name, entry }: Row): VNode => (
    <span class="named">
      <Icon name={entry === undefined ? "folder" : "key"} />
      <span>
        <Code of={name} href={entry === undefined ? linkWith({ prefix: name }) : linkTo("keys", name)} />
      </span>
    </span>
  );
  const tools = (
    <>
      <a class="button" href={linkTo("watch", null, { prefix })}>
        Watch
      </a>
      <NewLink on="keys" href={linkTo("new-key", prefix)}>
        New key
      </NewLink>
    </>
  );
  return (
    <View
      title={isRoot ? "Keys" : prefix}
      above={isRoot ? [] : foldersAbove(prefix)}
      about={list.isFixed ? fixedPageNote : about}
      updates={list.isFixed ? "never" : "polled"}
      source={list}
      tools={tools}
    >
      <ListPanel
        title={show === "flat" ? "Keys" : "Folders and keys"}
        list={list}
        tools={
          <>
            <Tabs name="show" current={show} tabs={[["folders"], ["flat"]]} />
            <PrefixLookup />
          </>
        }
        empty={
          <Empty command={isRoot ? "synod kv put greeting hello" : undefined}>
            {isRoot ? "This namespace has no keys." : "No key begins with this prefix."}
          </Empty>
        }
        idOf={({ name, entry }) => `${entry === undefined} ${name.encoded}`}
        columns={[
          ["Key", nameCell, "wide"],
          ["Lease", ({ entry }) => entry?.lease && <Code of={entry.lease} href={linkTo("leases", entry.lease)} />],
          ["Size", ({ entry }) => entry && bytesText(entry.size), "number"],
          ["Version", ({ entry }) => entry?.version, "number"],
          ["Mod revision", ({ entry }) => entry?.modRevision, "number"],
          ["Expires", ({ entry }) => entry?.expires !== undefined && <Time at={entry.expires} />],
        ]}
      />
      {list.error?.status === 403 && <Readable on="keys" />}
    </View>
  );
}
