/** The comparison with released answers notices every kind of change, in every recorded answer. */
import { describe, expect, it } from "vitest";
import { differences } from "../../releases/recorded/compare.ts";
import { gone, idleCorrections, type Correction } from "../../releases/recorded/correct.ts";
import { isList, isObject, type Json } from "../../releases/recorded/json.ts";
import { common, startMark, steady } from "../../releases/recorded/patterns.ts";
import { readRecording, recordingOf } from "../../releases/recorded/recording.ts";
import { reportOn } from "../../releases/recorded/report.ts";
import { lastRelease } from "../../releases/recorded/versions.ts";

/** An answer that fits what was recorded. */
function exampleOf(recorded: Json): Json {
  if (isList(recorded)) return recorded.map(exampleOf);
  if (isObject(recorded)) {
    return Object.fromEntries(Object.entries(recorded).map(([name, value]) => [name, exampleOf(value)]));
  }
  if (typeof recorded !== "string" || !recorded.startsWith("~")) return recorded;
  if (recorded.startsWith(startMark)) return `${recorded.slice(startMark.length)} and more`;
  return (
    { "~string": "a", "~digits": "7", "~number": 7, "~boolean": true, "~array": [], "~object": {} }[recorded] ?? null
  );
}

/** One member of an answer, with something added where that is allowed. */
const richer = ([name, value]: readonly [string, Json]): readonly [string, Json] => [
  name,
  isObject(value) ? { ...value, added: "1" } : value,
];

interface Change {
  readonly at: string;
  readonly answer: Json;
}

/** The answer with one member missing, or one value of another type, for each place in it. */
function* broken(answer: Json, at = ""): Generator<Change> {
  if (isObject(answer)) {
    for (const [name, value] of Object.entries(answer)) {
      const { [name]: _, ...others } = answer;
      yield { at: `${at}.${name} is missing`, answer: others };
      for (const inner of broken(value, `${at}.${name}`)) {
        yield { at: inner.at, answer: { ...answer, [name]: inner.answer } };
      }
    }
  } else if (isList(answer)) {
    for (const [index, value] of answer.entries()) {
      for (const inner of broken(value, `${at}.${index}`))
        yield { at: inner.at, answer: answer.with(index, inner.answer) };
    }
  }
  if (at !== "") yield { at: `${at} has another type`, answer: typeof answer === "boolean" ? "true" : true };
}

/** Places where released versions answered values of several types. */
const isFree = (recorded: Json, { at }: Change): boolean =>
  at.endsWith("another type") && at.split(" ")[0]?.slice(1).split(".").reduce<Json>(memberAt, recorded) === "~any";

const memberAt = (value: Json, name: string): Json =>
  (isList(value) ? value[Number(name)] : isObject(value) ? value[name] : null) ?? null;

describe(`what ${lastRelease} answered`, () => {
  const recording = readRecording(lastRelease, "api");

  it("fits itself, and may be added to", () => {
    for (const [request, answer] of recording) {
      const example = exampleOf(answer);
      expect([request, differences(answer, example)]).toEqual([request, []]);
      const more = isObject(example) ? Object.fromEntries(Object.entries(example).map(richer)) : null;
      expect([request, differences(answer, more)]).toEqual([request, []]);
    }
  });

  it("cannot lose a member or change a type or a status anywhere", () => {
    let changes = 0;
    for (const [request, answer] of recording) {
      const example = exampleOf(answer);
      for (const change of broken(example)) {
        if (isFree(answer, change)) continue;
        changes += 1;
        if (differences(answer, change.answer).length === 0)
          expect.fail(`${request}: the comparison misses that ${change.at}`);
      }
      const status = isObject(example) ? { ...example, status: 299 } : null;
      expect(differences(answer, status)).toMatchObject([{ at: "status", now: 299 }]);
    }
    expect(changes).toBeGreaterThan(5_000);
  });
});

describe("differences", () => {
  it.each([
    ["a member that is gone", { a: 1, b: 2 }, { a: 1 }, "b"],
    ["another value", { code: "lock-held" }, { code: "lock-lost" }, "code"],
    ["a number as text", { revision: "~number" }, { revision: "7" }, "revision"],
    ["text where digits were", { revision: "~digits" }, { revision: "seven" }, "revision"],
    ["null where a text was", { value: "~string" }, { value: null }, "value"],
    ["a shorter list", { keys: [1, 2] }, { keys: [1] }, "keys"],
    ["a longer list", { keys: [1] }, { keys: [1, 2] }, "keys"],
    ["other words", { error: `${startMark}etcdserver: ` }, { error: "no" }, "error"],
    ["a method that is gone", { headers: { allow: "GET, PUT" } }, { headers: { allow: "GET" } }, "headers.allow"],
  ])("are reported: %s", (_, before, now, at) => {
    expect(differences(before, now)).toMatchObject([{ at }]);
  });

  it("do not include added methods", () => {
    expect(differences({ headers: { allow: "GET, PUT" } }, { headers: { allow: "PUT,POST, GET" } })).toEqual([]);
  });
});

describe("what is recorded", () => {
  it("keeps values that were always the same, and types of the others", () => {
    const answers = [
      { id: "7", key: "a", list: [1, 2], mixed: 1, some: 1, token: "12" },
      { id: "8", key: "a", list: [1, 3], mixed: "x", token: "b" },
    ];
    expect(common(answers)).toEqual({ id: "~digits", key: "a", list: [1, "~number"], mixed: "~any", token: "~string" });
  });

  it("leaves wording and time free, but not the words that clients of other systems look for", () => {
    expect(steady({ detail: "no", remaining: 2.5, code: "x", error: "etcdserver: key not found" })).toEqual({
      detail: "~string",
      remaining: "~number",
      code: "x",
      error: `${startMark}etcdserver: key not found`,
    });
  });
});

describe("a correction", () => {
  const recording = recordingOf([
    new Map([["locks: release", { status: 200, headers: {}, body: { released: true, was: 1 } }]]),
  ]);
  const now = new Map([["locks: release", { status: 404, headers: {}, body: { released: false } }]]);
  const correction: Correction = {
    request: "locks: release",
    now: { status: 404, "body.released": false, "body.was": gone },
  };

  it("is needed for every difference, and proposed", () => {
    const [report = ""] = reportOn(recording, now, []);
    expect(report).toContain('now: { "status": 404, "body.released": false, "body.was": gone }');
    expect(reportOn(recording, now, [correction])).toEqual([]);
  });

  it("holds the current code to what it says", () => {
    expect(
      reportOn(recording, new Map([["locks: release", { status: 500, headers: {}, body: {} }]]), [correction]),
    ).toHaveLength(1);
  });

  it("must change something", () => {
    const idle = [
      { ...correction, now: { status: 200 } },
      { ...correction, request: "locks: relaese" },
    ];
    expect(idleCorrections([correction, ...idle], [recording, new Map()])).toEqual(idle);
  });
});
