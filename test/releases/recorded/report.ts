/** Compares all answers with a recording, and describes each difference. */
import { differences, type Difference } from "./compare.ts";
import { corrected, type Correction } from "./correct.ts";
import type { Json } from "./json.ts";
import { steady } from "./patterns.ts";
import type { Recording } from "./recording.ts";

/** What is compared: an answer, or anything else that was recorded. */
export type Observed = ReadonlyMap<string, Json>;

/** @returns a text for each request whose answer lost or changed something. */
export function reportOn(
  recording: Recording,
  observed: Observed,
  corrections: readonly Correction[],
): readonly string[] {
  return [...recording].flatMap(([request, released]) => {
    const found = differences(corrected(request, released, corrections), observed.get(request));
    return found.length === 0 ? [] : [describe(request, found)];
  });
}

function describe(request: string, found: readonly Difference[]): string {
  const shown = (value: Json | undefined): string => (value === undefined ? "gone" : JSON.stringify(value));
  const lines = found.map(({ at, released, now }) => `  ${at}: released ${shown(released)}, now ${shown(now)}`);
  const changes = found.map(
    ({ at, now }) => `${JSON.stringify(at)}: ${shown(now === undefined ? now : settled(at, now))}`,
  );
  const entry = `{ request: ${JSON.stringify(request)}, now: { ${changes.join(", ")} } },`;
  return [
    request,
    ...lines,
    "  If this is intended, add this to test/releases/recorded/breaks.ts, or for stored data to corrections.ts:",
    `  ${entry}`,
  ].join("\n");
}

const settled = (at: string, now: Json): Json => steady(now, at.split(".").at(-1));
