/** The stored versions of a key, the difference between two of them, and a button that restores a version. */
import type { VNode } from "preact";
import { useRef } from "preact/hooks";
import { SynodError } from "../../../src/client/error.ts";
import type { EntryJson } from "../../../src/client/json-types.ts";
import { decodeValue } from "../../../src/client/keys/encoding.ts";
import { Action } from "../../parts/action.tsx";
import { Badge, Code, Muted, Time } from "../../parts/inline.tsx";
import { Empty, Loaded, Panel } from "../../parts/panel.tsx";
import { Table } from "../../parts/table.tsx";
import { previewOf, shownBytes, Value } from "../../parts/value.tsx";
import { linkWith, parameter } from "../../state/address.ts";
import { countText, indented, plainText } from "../../state/format.ts";
import type { Name } from "../../state/names.ts";
import { usePlace } from "../../state/place.ts";
import { useResource } from "../../state/resource.ts";
import { authorColumn } from "./author.tsx";
import { changesOf } from "./changes.ts";
import { differenceOf } from "./difference.ts";
import { putRequest, readKeyAt, type Stored } from "./entry.ts";

interface Version {
  readonly revision: number;
  /** Null: the key was deleted. */
  readonly bytes: Uint8Array | null;
  readonly preview: string;
  /** The id of the API token that made the change. */
  readonly author: string | undefined;
  readonly at: number | undefined;
}

interface Versions {
  /** The newest first. */
  readonly versions: readonly Version[];
  /** How many versions were asked for. The server has older ones if there are more. */
  readonly wanted: number;
  /** Where the next read continues. */
  readonly next: string;
}

const firstVersions = 50;

/** @param entry null for a deletion. */
function versionOf(revision: number, entry: EntryJson | null, author?: string, at?: number): Version {
  const bytes = entry && decodeValue(entry.value ?? "", entry.encoding);
  return { revision, author, at, bytes, preview: bytes === null ? "" : previewOf(bytes) };
}

/** Adds the versions after the known ones, up to the current revision. */
async function readVersions(key: Name, signal: AbortSignal, known: Versions): Promise<Versions> {
  const { wanted } = known;
  let { versions, next } = known;
  let last = Infinity;
  const fail = (): never => {
    throw new SynodError("network", "the history could not be read to its end", { retryable: true });
  };
  // A trimmed history still has the value that its first change has replaced, but no longer the change that wrote it.
  const previous = versions.length === 0 && next !== "1";
  try {
    for await (const step of changesOf({ key, times: true, previous }, next, signal, fail)) {
      for (const change of step.changes) {
        const replaced = change.previous;
        if (replaced && versions.length === 0) versions = [versionOf(replaced.modRevision, replaced)];
        const version = versionOf(change.modRevision, change.type === "put" ? change : null, change.author, step.at);
        versions = [version, ...versions.slice(0, wanted)];
      }
      [next, last] = [step.next, step.head ?? last];
      if (Number.parseInt(next, 10) > last) break;
    }
  } catch (error) {
    if (!SynodError.is(error, "revision-compacted")) throw error;
    const first = Math.max(Number.parseInt(next, 10) + 1, Number(error.details["compactedRevision"]));
    return readVersions(key, signal, { versions: [], wanted, next: String(first) });
  }
  return { versions, wanted, next };
}

export function History({ name, stored }: { readonly name: Name; readonly stored: Stored | null }): VNode {
  const [count, setCount] = usePlace("versions", firstVersions);
  // The resource keeps its first `load`.
  const latestCount = useRef(count);
  latestCount.current = count;
  const history = useResource<Versions>(
    name.encoded,
    async (signal, known) => {
      const wanted = latestCount.current;
      return readVersions(name, signal, known?.wanted === wanted ? known : { versions: [], wanted, next: "1" });
    },
    Infinity,
    `${stored?.modRevision} ${count}`,
  );
  const { versions: all = [], wanted = count } = history.data ?? {};
  const versions = all.slice(0, wanted);
  const chosen = parameter("at").text;
  const at = versions.findIndex(({ revision }) => String(revision) === chosen);
  const revisionCell = ({ revision, bytes }: Version): VNode => (
    <span class="named">
      <Code of={String(revision)} href={bytes === null ? undefined : linkWith({ at: revision })} />
      {revision === stored?.modRevision && <span class="tag">current</span>}
    </span>
  );
  const restore = ({ revision, bytes }: Version): VNode | false =>
    bytes !== null &&
    revision !== stored?.modRevision && (
      <Action
        label="Restore"
        subject={name.text}
        request={putRequest(name, bytes, stored)}
        question={`Write the value of revision ${revision} as a new version of this key?${stored === null ? " The key will be permanent, even if it had a ttl or a lease." : ""}`}
        done={`The value of revision ${revision} is restored`}
      />
    );
  return (
    <>
      {/^[1-9]\d*$/.test(chosen) && history.at !== undefined && (
        <Revision key={chosen} name={name} revision={Number(chosen)} loaded={at < 0 ? [] : all.slice(at, at + 2)} />
      )}
      <Panel title="History">
        <Loaded from={history}>
          {() =>
            versions.length === 0 ? (
              <Empty>The stored history has no change of this key.</Empty>
            ) : (
              <Table
                caption="History"
                rows={versions}
                idOf={({ revision }) => revision}
                columns={[
                  ["Revision", revisionCell],
                  [
                    "Value",
                    ({ bytes, preview }) =>
                      bytes === null ? <Badge tone="off">deleted</Badge> : <Code of={preview} />,
                    "wide",
                  ],
                  ["Changed", ({ at: time }) => (time === undefined ? <Muted>unknown</Muted> : <Time at={time} />)],
                  ...authorColumn(versions),
                  ["Actions", restore, "actions"],
                ]}
              />
            )
          }
        </Loaded>
        {all.length > wanted && (
          <div class="panel-foot">
            <Muted>The last {countText(wanted)} changes</Muted>
            <button onClick={() => setCount(wanted * 4)}>Load older changes</button>
          </div>
        )}
      </Panel>
    </>
  );
}

interface RevisionProps {
  readonly name: Name;
  readonly revision: number;
  /** The version and the one before it, as far as the history has loaded them. */
  readonly loaded: readonly Version[];
}

/** A link may name a revision that the history has not loaded. A trimmed history has one that can no longer be read. */
function Revision({ name, revision, loaded: [own, before] }: RevisionProps): VNode {
  const version = useResource(
    "version",
    async (signal) => (own ?? (await readKeyAt(name, revision, signal)))?.bytes ?? null,
    Infinity,
  );
  return (
    <Panel title={`Revision ${revision}`} tools={<a href={linkWith({ at: null })}>Close</a>} isOpened>
      <Loaded from={version}>
        {(bytes) =>
          bytes === null ? (
            <Empty>The key did not exist at this revision.</Empty>
          ) : (
            [<Difference before={before} after={bytes} />, <Value bytes={bytes} name={name.text} />]
          )
        }
      </Loaded>
    </Panel>
  );
}

function Difference({
  before,
  after,
}: {
  readonly before: Version | undefined;
  readonly after: Uint8Array;
}): VNode | null {
  const [old, now] = [before?.bytes, after].map((bytes) => {
    const text = bytes && bytes.length <= shownBytes ? plainText(bytes) : null;
    return text === null ? null : (indented(text) ?? text);
  });
  if (typeof old !== "string" || typeof now !== "string") return null;
  return (
    <div class="value">
      <p class="value-bar muted">The difference from revision {before?.revision}</p>
      <pre tabIndex={0}>
        {differenceOf(old, now).map(([mark, line]) => {
          if (mark === " ") return <span>{`  ${line}\n`}</span>;
          return mark === "+" ? <ins>{`+ ${line}\n`}</ins> : <del>{`- ${line}\n`}</del>;
        })}
      </pre>
    </div>
  );
}
