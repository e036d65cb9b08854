/** Icons on a grid of 16 by 16. They only accompany words, so screen readers skip them. */
import type { VNode } from "preact";

const ring = "M8 1.75a6.25 6.25 0 1 0 .01 0z";

const outlines = {
  overview: "M2 2h5v5H2zM9 2h5v5H9zM2 9h5v5H2zM9 9h5v5H9z",
  key: "M5 8a3 3 0 1 0 .01 0zM7.2 8.8 14 2M11.5 4.5l2 2",
  watch: "M1 8.5h3l2-6 4 11 2-5h3",
  lease: "M4 2h8M4 14h8M5 2v3l6 6v3M11 2v3l-6 6v3",
  lock: "M3 7h10v7H3zM5 7V5a3 3 0 0 1 6 0v2",
  leader: "M2 4l3.2 3.5L8 3l2.8 4.5L14 4l-1.2 9H3.2z",
  limit: "M3.2 13a6.25 6.25 0 1 1 9.6 0zM8 9.5l2.5-3.5",
  decision: "M3.5 14V2.5h9l-2 3 2 3h-9",
  service: "M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.75h.5M4.5 11.25h.5",
  queue: "M8 2l6 3-6 3-6-3zM2 8l6 3 6-3M2 11l6 3 6-3",
  workflow: "M1.5 6h4v4h-4zM10.5 2h4v4h-4zM10.5 10h4v4h-4zM5.5 8H8M10.5 4H8v8h2.5",
  schedule: "M2 3.5h12V14H2zM2 7h12M5 2v3M11 2v3",
  token: "M8 1.5l5.5 2V8c0 3-2.5 5.5-5.5 6.5C5 13.5 2.5 11 2.5 8V3.5z",
  code: "M5 4 1.5 8 5 12M11 4l3.5 4-3.5 4M9 3 7 13",
  folder: "M2 3h4l2 2h6v8H2z",
  settings: "M2 4.5h12M2 11.5h12M6 2.5v4M10 9.5v4",
  menu: "M2 4h12M2 8h12M2 12h12",
  refresh: "M13.5 9A5.6 5.6 0 1 1 13 5.5M13.5 2v3.5H10",
  pause: "M5.5 3v10M10.5 3v10",
  play: "M4.5 3l8 5-8 5z",
  copy: "M5.5 5.5H14V14H5.5zM10.5 3V2H2v8.5h1",
  good: `${ring}M5.3 8.2l2 2 3.4-4`,
  warn: "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.1",
  bad: `${ring}M5.8 5.8l4.4 4.4M10.2 5.8l-4.4 4.4`,
  busy: `${ring}M6.8 5.8 10.2 8l-3.4 2.2z`,
  idle: `${ring}M8 4.5V8l2.2 1.5`,
  off: `${ring}M5.5 8h5`,
} as const;

export type IconName = keyof typeof outlines;

export const Icon = ({ name }: { readonly name: IconName }): VNode => (
  <svg class="icon" viewBox="0 0 16 16" width="16" height="16" aria-hidden="true">
    <path d={outlines[name]} />
  </svg>
);
