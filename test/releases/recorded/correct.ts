/** Applies the intended corrections to what a released version answered. */
import { isList, isObject, type Json } from "./json.ts";
import type { Release } from "./versions.ts";

/** In a correction: the member is no longer answered. */
export const gone: unique symbol = Symbol("gone");

/** As the `request` of a correction: each request whose recorded answer has the changed path. */
export const everyRequest = "*";

export interface Correction {
  /** The only release whose answer differs. Default: all releases that recorded the request. */
  readonly version?: Release;
  /** The group or the stored set, a colon and the request's name, such as "locks: release again". */
  readonly request: string;
  /**
   * The new value of each changed path: `status`, `headers.<name>`, `body` or `body.results.0.status`. `gone` marks a
   * removed member. `~string`, `~digits` (a number as text), `~number`, `~boolean`, `~array`, `~object` and `~any` match
   * any value of that type.
   */
  readonly now: Readonly<Record<string, Json | typeof gone>>;
}

/** In a correction: the request is now refused for its body. */
export const invalidBody: Correction["now"] = {
  status: 400,
  headers: "~object",
  body: {
    ...{ type: "urn:synod:problem:invalid-body", title: "~string", status: 400, detail: "~string" },
    ...{ code: "invalid-body", retryable: false, outcome: "not-applied" },
  },
};

/** In a correction: the retry of a failed run is now refused. */
export const refusedRetry: Correction["now"] = {
  status: 409,
  headers: "~object",
  body: {
    ...{ type: "urn:synod:problem:run-conflict", title: "~string", status: 409, detail: "~string" },
    ...{ code: "run-conflict", retryable: false, outcome: "not-applied", state: "failed" },
  },
};

/** In a correction: the status of three Checkers no longer counts the checks that do not run. */
export const withoutUnserved: Correction["now"] = Object.fromEntries(
  [0, 1, 2].map((at) => [`body.checkers.${at}.unserved`, gone]),
);

export const correctionsOf = (release: Release, all: readonly Correction[]): readonly Correction[] =>
  all.filter(({ version = release }) => version === release);

/** A released answer as it must be now. Of several corrections the later ones count. */
export function corrected(name: string, released: Json, corrections: readonly Correction[]): Json {
  return corrections
    .flatMap(({ request, now }) => {
      if (request === everyRequest) return Object.entries(now).filter(([at]) => hasPath(released, at.split(".")));
      return request === name ? Object.entries(now) : [];
    })
    .reduce((value, [at, changed]) => replaced(value, at.split("."), changed) ?? null, released);
}

/** Corrections that change none of the recorded answers: their request is misspelt, or the answer was never wrong. */
export function idleCorrections(
  corrections: readonly Correction[],
  recordings: readonly ReadonlyMap<string, Json>[],
): readonly Correction[] {
  const answers = recordings.flatMap((recording) => [...recording]);
  return corrections.filter((correction) =>
    answers.every(
      ([request, released]) => JSON.stringify(corrected(request, released, [correction])) === JSON.stringify(released),
    ),
  );
}

const hasPath = (value: Json | undefined, [first, ...rest]: readonly string[]): boolean =>
  value !== undefined && (first === undefined || (isObject(value) && hasPath(value[first], rest)));

function replaced(
  value: Json | undefined,
  [first, ...rest]: readonly string[],
  now: Json | typeof gone,
): Json | undefined {
  if (first === undefined) return now === gone ? undefined : now;
  if (value !== undefined && isList(value)) {
    return value.map((item, index) => (String(index) === first ? (replaced(item, rest, now) ?? null) : item));
  }
  const members = value !== undefined && isObject(value) ? value : {};
  const inner = replaced(members[first], rest, now);
  const { [first]: _, ...others } = members;
  return inner === undefined ? others : { ...members, [first]: inner };
}
