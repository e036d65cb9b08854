/** The attempts at a job in their order, each with its worker, its times, and the error and stack of a failure. */
import type { VNode } from "preact";
import type { JobAttemptJson, JobJson } from "../../../src/client/json-types.ts";
import { Clipped } from "../../parts/clipped.tsx";
import { Code, Muted, State, Time } from "../../parts/inline.tsx";
import { Panel } from "../../parts/panel.tsx";
import { Table } from "../../parts/table.tsx";
import { Block } from "../../parts/value.tsx";
import { durationText, plural } from "../../state/format.ts";

interface Row extends Omit<JobAttemptJson, "state"> {
  readonly state: string;
  readonly isUncounted?: true;
}

/** All attempts in the order of their ends. An attempt that does not count precedes the next one with its number. */
function rowsOf({ history = [], uncounted = [] }: Partial<JobJson>): readonly Row[] {
  const others = uncounted.map(({ reason, ...one }): Row => ({ ...one, state: reason, isUncounted: true }));
  const endOf = ({ endedAt = Number.MAX_SAFE_INTEGER }: Row): number => endedAt;
  return [...others, ...history].toSorted((a, b) => endOf(a) - endOf(b) || a.attempt - b.attempt);
}

const lengthText = (ms: number): string => (ms < 1000 ? `${ms} ms` : durationText(ms / 1000));

function stateOf({ state, startedAt, endedAt }: Row): VNode {
  const lengthMs = Math.max(0, (endedAt ?? Date.now()) - (startedAt ?? 0));
  return (
    <div class="stack">
      <span>
        <State state={state} />
      </span>
      {startedAt !== undefined && <Muted>{`${endedAt === undefined ? "for" : "after"} ${lengthText(lengthMs)}`}</Muted>}
    </div>
  );
}

/** A stored attempt may have no start. Its end is then shown. */
const startOf = ({ worker, endedAt, startedAt = endedAt }: Row): VNode => (
  <div class="stack">
    {startedAt !== undefined && <Time at={startedAt} relative={false} />}
    {worker !== undefined && (
      <Muted>
        by <Code of={worker} />
      </Muted>
    )}
  </div>
);

export function Attempts({ job }: { readonly job: JobJson | undefined }): VNode | null {
  const { history = [], errors = [] } = job ?? {};
  // A job that has expired or was replaced has an error that belongs to no attempt.
  const others = errors.filter(
    ({ at, message }) => !history.some((one) => one.endedAt === at && one.message === message),
  );
  const rows = rowsOf(job ?? {});
  if (rows.length + others.length === 0) return null;
  const newestWithStack = history.findLast(({ stack }) => stack !== undefined);
  const dropped = (history[0]?.attempt ?? 1) - 1;
  // A retry of the job starts the numbers again.
  const numberOf = (one: Row): VNode | string => {
    if (one.isUncounted) return <Muted>Not counted</Muted>;
    const isRetried = one.attempt === 1 && one !== history[0];
    return `Attempt ${one.attempt}${isRetried ? ", after a retry" : ""}`;
  };
  const errorOf = (one: Row): VNode => (
    <>
      {one.message !== undefined && <Clipped text={one.message} class="error" />}
      {one.stack !== undefined && (
        <details class="trace" open={one === newestWithStack}>
          <summary>Stack</summary>
          <Block text={one.stack} />
        </details>
      )}
    </>
  );
  return (
    <Panel title="Attempts" tools={dropped > 0 && <Muted>Not kept: {plural(dropped, "earlier attempt")}</Muted>}>
      {rows.length > 0 && (
        <Table
          caption="Attempts"
          rows={rows}
          idOf={(one) => rows.indexOf(one)}
          columns={[
            ["Attempt", numberOf],
            ["Error", errorOf, "wide"],
            ["State", stateOf],
            ["Started", startOf],
          ]}
        />
      )}
      {others.map(({ at, message }) => (
        <div class="panel-foot">
          <Clipped text={message} class="error" />
          <Time at={at} />
        </div>
      ))}
    </Panel>
  );
}
