/** Draws the steps of a workflow as a layered graph: from left to right if that fits, otherwise from top to bottom. */
import type { VNode } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { RunJson, StepJson } from "../../../src/client/json-types.ts";
import { Icon } from "../../parts/icon.tsx";
import { toneOf } from "../../parts/inline.tsx";
import { shortened } from "../../parts/value.tsx";
import { layOut, type Place } from "./layout.ts";
import { cleanUpKindOf, kindOf, linesOfName, needsOf, progressOf } from "./steps.ts";

interface Props {
  readonly steps: Readonly<Record<string, StepJson>>;
  readonly run?: RunJson;
  readonly chosen?: string | undefined;
  readonly linkOf?: (step: string) => string;
}

/** In pixels. */
const [leastWidth, padding, margin, layerGap, nodeGap, lineHeight] = [156, 12, 16, 44, 16, 17];
/** The room for one character of a step's name, and of its other texts, in pixels. */
const [nameCharacterWidth, characterWidth] = [8.5, 6.25];
/** The boxes grow with the longest name, up to this many characters. A longer name gets further lines. */
const lineCharacters = 24;
/** The graph shrinks to fit, but not below this scale, where text gets hard to read. Then it scrolls instead. */
const leastScale = 0.8;
/** A longer text of progress is condensed, so that it stays inside its box. */
const progressCharacters = 17;

function useWidth() {
  const frame = useRef<HTMLDivElement>(null);
  const [room, setRoom] = useState(Infinity);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setRoom(entry?.contentRect.width ?? Infinity));
    if (frame.current !== null) observer.observe(frame.current);
    return () => observer.disconnect();
  }, []);
  return { frame, room };
}

export function Graph({ steps, run, chosen, linkOf }: Props): VNode {
  const { places, edges, layers, breadth } = useMemo(() => {
    const entries = Object.entries(steps);
    const handlers = entries.filter(([, step]) => step.onFailure === true).map(([name]) => name);
    return layOut(new Map(entries.map(([name, step]) => [name, needsOf(step)])), handlers);
  }, [JSON.stringify(steps)]);
  const { frame, room } = useWidth();
  const names = Object.keys(steps).map((name) => linesOfName(name, lineCharacters));
  const longestLine = Math.max(0, ...names.flat().map((line) => line.length));
  const width = Math.max(leastWidth, Math.ceil(longestLine * nameCharacterWidth) + 2 * padding);
  const barWidth = width - 2 * padding;
  const furtherLinesHeight = (Math.max(1, ...names.map((lines) => lines.length)) - 1) * lineHeight;
  const height = (run === undefined ? 54 : 84) + furtherLinesHeight;
  const lengthOf = (count: number, size: number, gap: number): number => count * (size + gap) - gap + 2 * margin;
  const [wide, narrow] = [lengthOf(layers, width, layerGap), lengthOf(breadth, width, nodeGap)];
  const isAcross = wide * leastScale <= room || wide <= narrow;
  const [depth, side] = isAcross ? [width, height] : [height, width];
  const [right, bottom] = isAcross
    ? [wide, lengthOf(breadth, height, nodeGap)]
    : [narrow, lengthOf(layers, height, layerGap)];
  const scale = Math.max(leastScale, Math.min(1, room / right));

  // A vertical graph has its first steps in the middle, so it starts scrolled to the centre.
  useLayoutEffect(() => frame.current?.scrollTo(isAcross ? 0 : (right * scale - room) / 2, 0), [isAcross]);

  /** SVG coordinates. @param along pixels from the start of the layer. @param aside pixels from the node's centre. */
  const point = ({ layer, across }: Place, along: number, aside = 0): string => {
    const pair = [
      margin + layer * (depth + layerGap) + along,
      margin - nodeGap / 2 + across * (side + nodeGap) + aside,
    ];
    return (isAcross ? pair : pair.toReversed()).join(" ");
  };
  const pathOf = (chain: readonly Place[]): string =>
    chain
      .map((place, at) => {
        const previous = chain[at - 1];
        if (previous === undefined) return `M${point(place, depth)}`;
        const curve = `C${point(previous, depth + layerGap / 2)} ${point(place, -layerGap / 2)} ${point(place, -6)}`;
        if (at < chain.length - 1) return `${curve}L${point(place, depth)}`;
        return `${curve}L${point(place, -1)}M${point(place, -6, -4)}L${point(place, -1)} ${point(place, -6, 4)}`;
      })
      .join("");

  const nodeOf = (name: string, place: Place): VNode => {
    const step = steps[name] ?? {};
    const progress = run && progressOf(run, name);
    const kind = step.onFailure === true ? cleanUpKindOf(step) : kindOf(step);
    const needs = needsOf(step);
    const label = [name, kind, progress?.state, progress?.text, needs.length > 0 && `after ${needs.join(", ")}`];
    const title = [...new Set(label.filter(Boolean))].join(", ");
    const tone = progress === undefined ? "off" : toneOf(progress.state);
    const node = (
      <g
        class={`node ${tone} ${step.onFailure === true ? "handler" : ""}`}
        transform={`translate(${point(place, 0, -side / 2)})`}
      >
        <rect class="box" width={width} height={height} rx="8" />
        <text class="name">
          {linesOfName(name, lineCharacters).map((line, at) => (
            <tspan x="12" y={23 + at * lineHeight}>
              {line}
            </tspan>
          ))}
        </text>
        <g transform={`translate(0 ${furtherLinesHeight})`}>
          <text x="12" y="41">
            {shortened(kind, Math.floor(barWidth / characterWidth))}
          </text>
          {progress !== undefined && (
            <>
              <g transform="translate(12 48)">
                <Icon name={tone} />
              </g>
              <text
                class="progress"
                x="33"
                y="60"
                {...(progress.text.length > progressCharacters && {
                  textLength: Math.min(barWidth - 16, progress.text.length * characterWidth),
                  lengthAdjust: "spacingAndGlyphs",
                })}
              >
                {shortened(progress.text, 23)}
              </text>
              <rect class="track" x="12" y="70" width={barWidth} height="4" rx="2" />
              <rect class="fill" x="12" y="70" width={barWidth * progress.done} height="4" rx="2" />
              <rect
                class="fill bad"
                x={12 + barWidth * progress.done}
                y="70"
                width={barWidth * progress.failed}
                height="4"
                rx="2"
              />
            </>
          )}
        </g>
      </g>
    );
    if (linkOf === undefined)
      return (
        <g key={name} role="img">
          <title>{title}</title>
          {node}
        </g>
      );
    return (
      <a key={name} href={linkOf(name)} aria-current={name === chosen ? "true" : undefined}>
        <title>{title}</title>
        {node}
      </a>
    );
  };

  return (
    <div class="graph" ref={frame} tabIndex={0} role="group" aria-label="Graph of the steps">
      <svg viewBox={`0 0 ${right} ${bottom}`} width={Math.floor(right * scale)} height={Math.floor(bottom * scale)}>
        {edges.map(({ from, places: chain }) => (
          <path class={run?.steps[from]?.state === "done" ? "edge passed" : "edge"} d={pathOf(chain)} />
        ))}
        {[...places].map(([name, place]) => nodeOf(name, place))}
      </svg>
    </div>
  );
}
