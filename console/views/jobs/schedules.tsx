/** Schedules, and one schedule with its next planned times. */
import type { VNode } from "preact";
import type { ScheduleJson, SchedulePageJson } from "../../../src/client/json-types.ts";
import { Action } from "../../parts/action.tsx";
import { Icon } from "../../parts/icon.tsx";
import { Badge, Code, Count, Muted, State, Time, timeForms } from "../../parts/inline.tsx";
import { Empty, Facts, Loaded, Panel } from "../../parts/panel.tsx";
import { ListPanel, Table } from "../../parts/table.tsx";
import { View } from "../../parts/view.tsx";
import { go, linkTo } from "../../state/address.ts";
import { capitalized, countText, exactDurationText } from "../../state/format.ts";
import { path, type Name } from "../../state/names.ts";
import { useList } from "../../state/lists.ts";
import { useJson } from "../../state/resource.ts";
import { JsonPanel } from "./job.tsx";
import { StartNow } from "./start-now.tsx";

type Listed = SchedulePageJson["schedules"][number];

/** True if the last planned time started nothing, and the schedule's own settings are not the reason. */
function isFailing({ paused, last, lastSkipped }: Listed): boolean {
  if (paused || lastSkipped === undefined || ["missed", "overlap"].includes(lastSkipped.reason)) return false;
  return last === undefined || Date.parse(last.at) < Date.parse(lastSkipped.at);
}

function stateOf(schedule: Listed): VNode {
  if (schedule.lacksWorkflow) return <Badge tone="bad">workflow deleted</Badge>;
  if (isFailing(schedule)) return <Badge tone="bad">last start failed</Badge>;
  return schedule.paused ? <State state="paused" /> : <Badge tone="good">active</Badge>;
}

const timingOf = ({ cron, every, zone }: Listed): VNode | string =>
  every === undefined ? (
    <>
      <Code of={cron} /> <Muted>{zone}</Muted>
    </>
  ) : (
    `every ${exactDurationText(every)}`
  );

function targetOf({ job, run }: Listed): VNode {
  const [kind, view, name = ""] =
    job === undefined ? ["run of", "workflows", run?.workflow] : ["job in", "queues", job.queue];
  return (
    <>
      <Muted>{kind}</Muted> <Code of={name} href={linkTo(view, name)} />
    </>
  );
}

const lastOf = ({ last }: Listed): VNode =>
  last === undefined ? <Muted>never</Muted> : <Time at={Date.parse(last.at)} />;

const nextOf = ({ nextStartAt, lacksWorkflow }: Listed): VNode =>
  nextStartAt === undefined || lacksWorkflow ? <Muted>none</Muted> : <Time at={Date.parse(nextStartAt)} />;

const stacked = (...lines: readonly (VNode | string)[]): VNode => (
  <div class="stack">
    {lines.map((line) => (
      <span>{line}</span>
    ))}
  </div>
);

export function Schedules(): VNode {
  const list = useList("/schedules", { limit: 200 }, ({ schedules }: SchedulePageJson) => schedules);
  return (
    <View title="Schedules" about="Jobs and runs that start at planned times" source={list}>
      <ListPanel
        title="Schedules"
        list={list}
        empty={<Empty>This namespace has no schedules.</Empty>}
        idOf={({ schedule }) => schedule}
        troubles={[({ lacksWorkflow }) => lacksWorkflow === true, isFailing, ({ paused }) => paused]}
        textOf={({ schedule, job, run, cron, zone, last, nextStartAt }) =>
          [
            schedule,
            job?.queue,
            run?.workflow,
            cron,
            zone,
            last && timeForms(Date.parse(last.at)),
            nextStartAt && timeForms(Date.parse(nextStartAt)),
          ].join(" ")
        }
        columns={[
          [
            "Schedule",
            (one) => stacked(<Code of={one.schedule} href={linkTo("schedules", one.schedule)} />, stateOf(one)),
          ],
          ["Starts", (one) => stacked(targetOf(one), timingOf(one)), "wide"],
          ["Started", ({ started }) => <Count of={started} />, "number"],
          ["Last start", lastOf],
          ["Next start", nextOf],
        ]}
      />
    </View>
  );
}

/** Offered only for a schedule whose workflow was deleted. */
function DeleteSchedule({ name }: { readonly name: Name }): VNode {
  const at = path`/schedules/${name}`;
  return (
    <Action
      label="Delete schedule"
      subject={name.text}
      kind="danger"
      request={{ method: "DELETE", path: at }}
      findChange={async ({ find }) => {
        const now = await find<ScheduleJson>(at);
        return now === null || now.lacksWorkflow ? null : "the schedule works again";
      }}
      question={`Delete the schedule ${name.text}, with its times and its input? The runs that it has started go on.`}
      done="The schedule is deleted"
      after={() => go(linkTo("schedules"))}
    />
  );
}

export function Schedule({ name }: { readonly name: Name }): VNode {
  const at = path`/schedules/${name}`;
  const schedule = useJson<ScheduleJson>(at);
  const { data } = schedule;
  const tools = data !== undefined && (
    <>
      <Action
        label={data.paused ? "Resume schedule" : "Pause schedule"}
        subject={name.text}
        request={{ method: "POST", path: `${at}/${data.paused ? "resume" : "pause"}` }}
        done={data.paused ? "The schedule is resumed" : "The schedule is paused"}
      />
      {data.lacksWorkflow ? <DeleteSchedule name={name} /> : <StartNow of={data} />}
    </>
  );
  return (
    <View title={name} above={[["Schedules", linkTo("schedules")]]} source={schedule} tools={tools}>
      {data?.lacksWorkflow && (
        <p class="notice bad">
          <Icon name="bad" />
          This schedule starts nothing, because its workflow was deleted. Create the workflow again, or delete the
          schedule.
        </p>
      )}
      {data?.warning !== undefined && (
        <p class="notice warn">
          <Icon name="warn" />
          {capitalized(data.warning)}.
        </p>
      )}
      <Panel title="Schedule">
        <Loaded from={schedule}>
          {(json) => (
            <Facts
              of={{
                State: stateOf(json),
                When: timingOf(json),
                Starts: targetOf(json),
                "If missed": json.missed,
                "On overlap": json.overlap,
                "Replaced runs": json.cleanUp !== undefined && (json.cleanUp ? "clean up" : "do not clean up"),
                Started: countText(json.started),
                Skipped: `${countText(json.skipped)}${json.lastSkipped === undefined ? "" : `, last: ${json.lastSkipped.reason}`}`,
                "Last start": lastOf(json),
                "Next start": nextOf(json),
                Latest: json.last && (
                  <Code of={json.last.id} href={linkTo(json.job === undefined ? "runs" : "jobs", json.last.id)} />
                ),
              }}
            />
          )}
        </Loaded>
      </Panel>
      {data !== undefined && data.next.length > 0 && !data.lacksWorkflow && (
        <Panel
          title="Planned times"
          tools={
            data.offset !== undefined && (
              <Muted>The jitter delays each start by {exactDurationText(Math.round(data.offset))}</Muted>
            )
          }
        >
          <Table
            caption="Planned times"
            rows={data.next}
            idOf={(planned) => planned.at}
            columns={[
              ["Time", (planned) => <Time at={Date.parse(planned.at)} />],
              [`In ${data.zone}`, ({ local, note }) => [local, " ", note], "rest"],
            ]}
          />
        </Panel>
      )}
      <JsonPanel title={data?.job === undefined ? "Input" : "Data"} of={data?.job?.data ?? data?.run?.input} />
    </View>
  );
}
