/** Shows changes of keys live, the newest first. New rows are held back while the user reads or has scrolled down. */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { SynodError } from "../../../src/client/error.ts";
import type { ChangeJson } from "../../../src/client/json-types.ts";
import { decodeValue } from "../../../src/client/keys/encoding.ts";
import { Copy, PrefixLookup } from "../../parts/controls.tsx";
import { Badge, Code, Time, timeForms } from "../../parts/inline.tsx";
import { Empty } from "../../parts/panel.tsx";
import { ListPanel } from "../../parts/table.tsx";
import { previewOf } from "../../parts/value.tsx";
import { View } from "../../parts/view.tsx";
import { activity, isFrozen, mayRequest, onActivity, refresh } from "../../state/activity.ts";
import { address, linkTo, parameter, serverUrl } from "../../state/address.ts";
import { failureOf } from "../../state/api.ts";
import { countText } from "../../state/format.ts";
import { nameOf, path, queryOf, type Name } from "../../state/names.ts";
import { useFilterText, usePlace } from "../../state/place.ts";
import type { Resource } from "../../state/resource.ts";
import { session } from "../../state/settings.ts";
import { authorColumn } from "./author.tsx";
import { changesOf } from "./changes.ts";

interface Row {
  readonly id: number;
  /** Null: the row marks a gap. */
  readonly key: Name | null;
  readonly revision?: number;
  /** Null: the key was deleted. */
  readonly preview: string | null;
  readonly author?: string | undefined;
  readonly receivedAt: number;
}

/** `data` has the rows that are shown, and `waiting` counts the newer ones. */
interface Feed extends Resource<readonly Row[]> {
  readonly waiting: number;
}

/** What a watch has received, and where it continues. */
interface Received {
  rows: readonly Row[];
  count: number;
  place: string | null;
}

/** The watches that the user has left, so that Back can continue them. */
const left = new Map<string, Received>();

const keptRows = 200;
const renderingMs = 500;
/** While the page is scrolled by less than this, the first row is visible, and new rows appear by themselves. */
const topPixels = 120;

const rowOf = (change: ChangeJson, id: number): Row => ({
  id,
  key: nameOf(change.key, change.keyEncoding),
  revision: change.modRevision,
  preview: change.type === "put" ? previewOf(decodeValue(change.value ?? "", change.encoding)) : null,
  author: change.author,
  receivedAt: Date.now(),
});

/** Keeps a watch open while requests are allowed, and resumes it without a gap. @returns a function that ends it. */
function follow(prefix: Name, got: Received, show: (feed: Feed) => void): () => void {
  let feed: Feed = { data: got.place === null ? undefined : got.rows, waiting: 0 };
  let shown: Feed | undefined;
  let stream: AbortController | null = null;
  let hasFailed = false;
  let { refreshes } = activity.value;

  function add(newestFirst: readonly Row[], count: number, place: string | null): void {
    got.rows = [...newestFirst, ...got.rows].slice(0, keptRows);
    got.place = place;
    feed = { data: feed.data ?? [], at: Date.now(), waiting: feed.waiting + count };
  }

  async function read(signal: AbortSignal): Promise<void> {
    const broken = (): void => {
      feed = { ...feed, error: new SynodError("network", "the stream is interrupted, and continues without a gap") };
    };
    try {
      for await (const { changes, next } of changesOf({ prefix }, got.place, signal, broken)) {
        const newest = changes.slice(-keptRows).map((change) => rowOf(change, (got.count += 1)));
        add(newest.toReversed(), changes.length, next);
      }
    } catch (error) {
      if (signal.aborted) return;
      if (SynodError.is(error, "revision-compacted") && got.place !== null) {
        add([{ id: (got.count += 1), key: null, preview: null, receivedAt: Date.now() }], 1, null);
        return read(signal);
      }
      feed = { ...feed, error: failureOf(error) };
      hasFailed = true;
    }
  }

  function render(isDemanded = false): void {
    if (feed.waiting > 0 && (isDemanded || (!isFrozen() && scrollY < topPixels)))
      feed = { ...feed, data: got.rows, waiting: 0 };
    if (feed !== shown) show((shown = feed));
  }

  function plan(): void {
    const isRefreshed = refreshes !== activity.value.refreshes;
    refreshes = activity.value.refreshes;
    if (!mayRequest() || (isRefreshed && hasFailed)) {
      stream?.abort();
      [stream, hasFailed] = [null, false];
    }
    if (mayRequest() && stream === null) void read((stream = new AbortController()).signal);
    if (isRefreshed) render(true);
  }

  const [remove, timer] = [onActivity(plan), setInterval(render, renderingMs)];
  plan();
  render();
  return () => {
    remove();
    clearInterval(timer);
    stream?.abort();
  };
}

function curlOf(prefix: Name): string {
  const url = serverUrl + path`/ns/${address.value.namespace}/watch` + queryOf({ prefix });
  const token = session.value.token === null ? "" : ' -H "Authorization: Bearer $SYNOD_TOKEN"';
  return `curl -N${token} '${url.replaceAll("'", "%27")}'`;
}

function valueCell({ key, preview }: Row): VNode | string {
  if (key === null) return "Changes may be missing here, because the history no longer had them";
  return preview === null ? <Badge tone="off">deleted</Badge> : <Code of={preview} />;
}

export function Watch(): VNode {
  const prefix = parameter("prefix");
  const [feed, setFeed] = useState<Feed>({ waiting: 0 });
  const [watched, setWatched] = usePlace<string | null>("watched", null);
  const [filter] = useFilterText();
  useEffect(() => {
    const id = `${address.value.namespace} ${prefix.encoded}`;
    // Another API token must not see what this one has received.
    const own = `${id} ${session.value.token}`;
    const got = (watched === id ? left.get(own) : undefined) ?? { rows: [], count: 0, place: null };
    left.set(own, got);
    setWatched(id);
    return follow(prefix, got, setFeed);
  }, [prefix.encoded]);
  const list = { ...feed, data: feed.data && { rows: feed.data, cursor: null }, cursors: [], turnTo: () => undefined };
  const showNew = (): void => {
    scrollTo(0, 0);
    refresh();
  };
  return (
    <View
      title="Watch"
      about={`The last ${keptRows} changes of keys that have arrived. They arrive late while the serving region is cut off.`}
      updates="streamed"
      source={feed}
      tools={[<PrefixLookup />, <Copy label="Copy as curl" text={() => curlOf(prefix)} />]}
    >
      {feed.waiting > 0 && (
        <button class="primary floating" onClick={showNew}>
          {countText(feed.waiting)} new
        </button>
      )}
      <ListPanel
        title="Changes"
        list={list}
        empty={
          <Empty command={prefix.text === "" ? "synod kv put greeting hello" : undefined}>
            No change has arrived since this page was opened.
          </Empty>
        }
        idOf={({ id }) => id}
        textOf={({ key, preview, revision, receivedAt }) =>
          key === null ? filter : `${key.text} ${preview ?? "deleted"} ${revision} ${timeForms(receivedAt)}`
        }
        columns={[
          [
            "Key",
            ({ key }) => (key === null ? <Badge tone="warn">gap</Badge> : <Code of={key} href={linkTo("keys", key)} />),
          ],
          ["Value", valueCell, "wide"],
          ...authorColumn(feed.data ?? []),
          ["Revision", ({ revision }) => revision, "number"],
          ["Received", ({ receivedAt }) => <Time at={receivedAt} relative={false} />],
        ]}
      />
    </View>
  );
}
