/** The first view: what needs attention, the leader, each region with its lag, and the clocks. An empty namespace also gets a welcome. */
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { AttentionJson, StatusJson } from "../../../src/client/json-types.ts";
import { announce } from "../../parts/announcer.tsx";
import { Icon } from "../../parts/icon.tsx";
import { Badge, Meter, Time } from "../../parts/inline.tsx";
import { Facts, Loaded, Panel } from "../../parts/panel.tsx";
import { Problem } from "../../parts/problem.tsx";
import { shortened } from "../../parts/value.tsx";
import { View } from "../../parts/view.tsx";
import { refresh } from "../../state/activity.ts";
import { parameter } from "../../state/address.ts";
import { durationText, plural, storageText } from "../../state/format.ts";
import { localState, noteMajority } from "../../state/local-state.ts";
import { queryOf } from "../../state/names.ts";
import { useIsStale, useJson } from "../../state/resource.ts";
import { Proposal } from "../decisions/proposal.tsx";
import { Attention } from "./attention.tsx";
import { Clocks } from "./clocks.tsx";
import { headlineOf, regionsOf, summaryOf, type Region } from "./health.ts";

const unreadable = { tone: "bad", text: "The status of Synod cannot be read" } as const;
const outdated = { tone: "warn", text: "The present state is unknown, because this page has no recent data" } as const;

export function Overview(): VNode {
  const status = useJson<StatusJson>("/status", 2_000);
  const { data } = status;
  const regions = data === undefined || status.error !== undefined ? undefined : summaryOf(data);
  // The list costs more than the status, so it is loaded less often, and at once when the regions' state changes.
  const trouble = regions?.tone === "good" ? undefined : regions?.text;
  const query = queryOf({ "long-wait": parameter("long-wait") });
  const attention = useJson<AttentionJson>(`/attention${query}`, 10_000, trouble);
  const source = status.error?.status === 403 ? attention : status;
  const hasFailed = source.error !== undefined && source.error.status !== 403;
  const headline = headlineOf(
    hasFailed ? unreadable : regions,
    attention.error === undefined ? attention.data : undefined,
  );
  const isStale = [useIsStale(source), useIsStale(attention)].includes(true);
  // Known trouble stays in the headline.
  const isOutdated = isStale && attention.error === undefined && ["good", "idle"].includes(headline.tone);
  useAnnounced(attention.data === undefined ? null : headline.text);
  useEffect(() => noteSource(attention.data), [attention.data]);
  // The welcome stays after the first proposal, because it shows the result.
  const wasEmpty = useRef(false);
  if (data?.set.epoch === null && regions?.hasMajority === true) wasEmpty.current = true;
  const about =
    data === undefined ? "Regions, leader and clocks" : `Synod ${data.version}, cluster ${shortened(data.cluster, 16)}`;
  return (
    <View title="Overview" about={about} source={source}>
      {wasEmpty.current && <Welcome />}
      {attention.data !== undefined || headline.tone === "bad" ? (
        <Attention
          headline={isOutdated ? outdated : headline}
          regions={isOutdated ? undefined : regions?.text}
          attention={attention.data}
        />
      ) : (
        attention.error === undefined && <p class="empty loading">Loading…</p>
      )}
      {attention.error !== undefined && attention.error.code !== status.error?.code && (
        <Problem error={attention.error} retry={refresh} />
      )}
      {data === undefined ? (
        <Panel title="Regions">
          <Loaded from={status}>{() => null}</Loaded>
        </Panel>
      ) : (
        <Loaded from={status}>{(json) => <Cluster status={json} isStale={hasFailed} />}</Loaded>
      )}
      <Clocks silent={data?.clocks.flatMap(({ region, reachable }) => (reachable ? [] : region)).join() ?? ""} />
    </View>
  );
}

const Welcome = (): VNode => (
  <Panel title="Make your first decision">
    <p class="welcome">
      Synod lets your programs agree on a value, find each other, and get the time. It keeps its data in several
      regions, so it goes on working when one of them fails.
    </p>
    <Proposal id="lunch" value="pizza" />
  </Panel>
);

/** Tells all views whether a majority answers, so that they need not wait for a read to fail. */
function noteSource(attention: AttentionJson | undefined): void {
  if (attention === undefined) return;
  if (!attention.items.some(({ kind }) => kind === "no-majority")) return noteMajority();
  const { region, ageMs } = attention;
  localState.update({ isLocal: true, region, currentAt: ageMs === null ? null : Date.now() - ageMs });
}

/** Announces each change of the text to screen readers. */
function useAnnounced(text: string | null): void {
  const last = useRef(text);
  useEffect(() => {
    if (last.current !== null && text !== null && text !== last.current) announce(text);
    last.current = text;
  }, [text]);
}

function Cluster({ status, isStale }: { readonly status: StatusJson; readonly isStale: boolean }): VNode {
  const [regions, { hasMajority }] = [regionsOf(status), summaryOf(status)];
  const revisions = status.replicas.flatMap(({ revision }) => revision ?? []);
  const reachable = regions.filter(({ acceptor, replica }) => acceptor?.reachable && replica?.reachable).length;
  const resting = hasMajority ? tile("Resting", "The next write chooses one") : tile("None", "It needs a majority");
  return (
    <>
      <Facts
        kind="tiles"
        of={{
          Leader: status.leader === null || !hasMajority ? resting : tile(status.leader, "Orders all writes"),
          Regions: tile(`${reachable} of ${regions.length}`, "Reachable"),
          Revision: tile(revisions.length === 0 ? "Unknown" : String(Math.max(...revisions)), "The latest change"),
          Storage: storageTile(status),
          "Last backup": backupTile(status),
        }}
      />
      <h2 class="unseen">Regions</h2>
      <div class="regions">
        {regions.map((region) => (
          <RegionCard
            key={region.name}
            region={isStale ? { ...region, tone: "idle", state: "Unknown", isLeader: false } : region}
          />
        ))}
      </div>
    </>
  );
}

const tile = (figure: string, note: VNode | string): VNode => (
  <>
    {figure} <small>{note}</small>
  </>
);

function storageTile({ storage }: StatusJson): VNode {
  if (storage === null) return tile("Unknown", "No replica has reported it");
  const { usedBytes, quotaBytes, state } = storage;
  const note = `${{ ok: "Of", near: "Almost all of", exceeded: "Exceeds" }[state]} ${storageText(quotaBytes)} allowed`;
  return tile(storageText(usedBytes), state === "ok" ? note : <span class="error">{note}</span>);
}

function backupTile({ backup }: StatusJson): VNode {
  const last = backup?.last;
  const failure = backup?.failure && <span class="error">The last attempt failed</span>;
  if (!last) return tile("None", failure ?? "No record was found");
  return tile(`${durationText(last.ageMs / 1000)} ago`, failure ?? <Time at={last.time} relative={false} />);
}

const identities = {
  enrolled: "votes",
  empty: "empty",
  minted: "awaits a write",
  retired: "retired",
  moved: "replaced",
};

function RegionCard({ region }: { readonly region: Region }): VNode {
  const { name, acceptor, replica, isLeader, tone, state } = region;
  const { lag, applied } = replica ?? {};
  return (
    <section class={isLeader ? "panel region leader" : "panel region"}>
      <div class="panel-head">
        <h3>{name}</h3>
        {isLeader && (
          <span class="badge lead">
            <Icon name="leader" />
            Leader
          </span>
        )}
        <div class="tools">
          <Badge tone={tone}>{state}</Badge>
        </div>
      </div>
      <Meter share={applied === undefined ? 0 : (applied + 1) / (applied + 1 + (lag ?? 0))} tone={tone} />
      <Facts
        kind="lines"
        of={{
          Lag: lag === undefined ? "unknown" : plural(lag, "slot"),
          "Applied slot": applied ?? "unknown",
          Acceptor: acceptor?.identity === undefined ? "unreachable" : identities[acceptor.identity],
          "Data centre": acceptor?.dataCentre ?? replica?.dataCentre ?? "unknown",
          Version: replica?.version ?? "unknown",
          Stored: storageText(replica?.storedBytes),
        }}
      />
    </section>
  );
}
