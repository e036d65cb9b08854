/** The chart of a queue's last hour: bars of done jobs and failed attempts, and a line of added jobs. */
import type { VNode } from "preact";
import type { ThroughputJson } from "../../../src/client/json-types.ts";
import { Muted } from "../../parts/inline.tsx";
import { Panel } from "../../parts/panel.tsx";
import { countText, durationText, plural, timeText } from "../../state/format.ts";
import { settings } from "../../state/settings.ts";

type Counts = ThroughputJson["total"];
type Props = { readonly of: ThroughputJson | undefined };

const series = [
  ["added", "Added", "busy"],
  ["done", "Done", "good"],
  ["failed", "Failed attempts", "bad"],
  ["dead", "Dead", null],
] as const;

function sumOf({ recent }: ThroughputJson): Counts {
  const sum = (name: keyof Counts): number => recent.reduce((total, one) => total + one[name], 0);
  return { added: sum("added"), done: sum("done"), dead: sum("dead"), failed: sum("failed") };
}

const textOf = ({ added, done, dead, failed }: Counts): string =>
  `${countText(added)} added, ${countText(done)} done, ${plural(failed, "failed attempt")}, ${countText(dead)} dead`;

const peakOf = ({ recent }: ThroughputJson): number =>
  Math.max(...recent.map(({ added, done, failed }) => Math.max(added, done + failed)));

/** Each period is 1 wide, and the chart is 1 high. The style sheet gives it its size. */
export function Chart({ of }: Props): VNode | null {
  if (of === undefined) return null;
  const { recent } = of;
  const peak = peakOf(of);
  // A single failure among thousands of jobs must still be visible.
  const heightOf = (count: number): number => (count === 0 ? 0 : Math.max(0.04, (0.94 * count) / peak));
  const line = recent.map(({ added }, x) => `${x === 0 ? "M0 " : "V"}${1 - heightOf(added)}H${x + 1}`).join("");
  return (
    <svg
      class="chart"
      viewBox={`0 0 ${recent.length} 1`}
      preserveAspectRatio="none"
      role="img"
      aria-label={`In the last hour: ${textOf(sumOf(of))}`}
    >
      {recent.map((one, x) => {
        const [done, failed] = [heightOf(one.done), heightOf(one.failed)];
        return (
          <g>
            <title>{`From ${timeText(one.at, settings.value.zone)}: ${textOf(one)}`}</title>
            <rect class="period" x={x} width={1} height={1} />
            <rect class="good" x={x + 0.15} width={0.7} y={1 - done} height={done} />
            <rect class="bad" x={x + 0.15} width={0.7} y={1 - done - failed} height={failed} />
          </g>
        );
      })}
      <path class={peak === 0 ? "idle" : "busy"} d={line} />
    </svg>
  );
}

export function Throughput({ of }: Props): VNode | null {
  if (of === undefined) return null;
  const [sum, peak] = [sumOf(of), peakOf(of)];
  const scale = peak > 0 && <Muted>{`Peak: ${countText(peak)} in ${durationText(of.period)}`}</Muted>;
  return (
    <Panel title="Last hour" tools={scale}>
      <div class="throughput">
        <dl class="facts">
          {series.map(([name, label, tone]) => (
            <div>
              <dt>
                {tone !== null && <span class={`swatch ${tone}`} />}
                {label}
              </dt>
              <dd>{countText(sum[name])}</dd>
            </div>
          ))}
        </dl>
        <div class="plot">
          <Chart of={of} />
          <div class="axis muted">
            <span>1 h ago</span>
            <span>now</span>
          </div>
        </div>
      </div>
    </Panel>
  );
}
