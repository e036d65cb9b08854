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
import type { Resource } from "../../state/resource.ts";
import { session } from "../../state/settings.ts";
import { authorColumn } from "./author.tsx";
import { changesOf } from "./changes.ts";

interface Row {
  readonly id: number;
  readonly key: Name;
  readonly revision: number;
  /** Null: the key was deleted. */
  readonly preview: string | null;
  readonly author: string | undefined;
  readonly receivedAt: number;
}

/** `data` has the rows that are shown, and `waiting` counts the newer ones. */
interface Feed extends Resource<readonly Row[]> {
  readonly waiting: number;
}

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
function follow(prefix: Name, show: (feed: Feed) => void): () => void {
  let feed: Feed = { waiting: 0 };
  let [shown, rows, count] = [feed, [] as readonly Row[], 0];
  let place: string | null = null;
  let stream: AbortController | null = null;
  let hasFailed = false;
  let { refreshes } = activity.value;

  async function read({ signal }: AbortController): Promise<void> {
    const broken = (): void => {
      feed = { ...feed, error: new SynodError("network", "the stream is interrupted, and continues without a gap") };
    };
    try {
      for await (const { changes, next } of changesOf({ prefix }, place, signal, broken)) {
        const newest = changes.slice(-keptRows).map((change) => rowOf(change, (count += 1)));
        [rows, place] = [[...newest.toReversed(), ...rows].slice(0, keptRows), next];
        feed = { data: feed.data ?? [], at: Date.now(), waiting: feed.waiting + changes.length };
      }
    } catch (error) {
      if (signal.aborted) return;
      if (SynodError.is(error, "revision-compacted")) place = null;
      feed = { ...feed, error: failureOf(error) };
      hasFailed = true;
    }
  }

  function render(isDemanded = false): void {
    if (feed.waiting > 0 && (isDemanded || (!isFrozen() && scrollY < topPixels)))
      feed = { ...feed, data: rows, waiting: 0 };
    if (feed !== shown) show((shown = feed));
  }

  function plan(): void {
    const isRefreshed = refreshes !== activity.value.refreshes;
    refreshes = activity.value.refreshes;
    if (!mayRequest() || (isRefreshed && hasFailed)) {
      stream?.abort();
      [stream, hasFailed] = [null, false];
    }
    if (mayRequest() && stream === null) void read((stream = new AbortController()));
    if (isRefreshed) render(true);
  }

  const [remove, timer] = [onActivity(plan), setInterval(render, renderingMs)];
  plan();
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

export function Watch(): VNode {
  const prefix = parameter("prefix");
  const [feed, setFeed] = useState<Feed>({ waiting: 0 });
  useEffect(() => {
    setFeed({ waiting: 0 });
    return follow(prefix, setFeed);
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
          `${key.text} ${preview ?? ""} ${revision} ${timeForms(receivedAt)}`
        }
        columns={[
          ["Key", ({ key }) => <Code of={key} href={linkTo("keys", key)} />],
          [
            "Value",
            ({ preview }) => (preview === null ? <Badge tone="off">deleted</Badge> : <Code of={preview} />),
            "wide",
          ],
          ...authorColumn(feed.data ?? []),
          ["Revision", ({ revision }) => revision, "number"],
          ["Received", ({ receivedAt }) => <Time at={receivedAt} relative={false} />],
        ]}
      />
    </View>
  );
}
