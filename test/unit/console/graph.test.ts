/** The graph of a workflow in the console. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { layOut } from "../../../console/views/jobs/layout.ts";
import { kindOf, linesOfName, needsOf, progressOf } from "../../../console/views/jobs/steps.ts";
import type { RunStepJson, StepJson } from "../../../src/client/json-types.ts";
import { parseWithDigits } from "../../../src/support/json/json-numbers.ts";

const layoutOf = (needs: Readonly<Record<string, readonly string[]>>, last?: readonly string[]) =>
  layOut(new Map(Object.entries(needs)), last);

it("puts each step after those that it needs, and no node or edge onto a node", async () => {
  const graphs = fc.array(fc.uniqueArray(fc.nat(20), { maxLength: 4 }), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(graphs, (lists) => {
      const needs = lists.map(
        (list, at) => [`s${at}`, list.filter((one) => one < at).map((one) => `s${one}`)] as const,
      );
      const { places, edges, layers, breadth } = layOut(new Map(needs.toReversed()));
      const layerOf = (name: string): number => places.get(name)?.layer ?? NaN;
      for (const [name, sources] of needs) expect(layerOf(name)).toBe(Math.max(-1, ...sources.map(layerOf)) + 1);
      for (const edge of edges) expect(edge.places).toHaveLength(layerOf(edge.to) - layerOf(edge.from) + 1);
      const lanes = edges.flatMap((edge) => edge.places.slice(1, -1));
      for (const node of places.values()) {
        const near = (other: typeof node, least: number): boolean =>
          other !== node && other.layer === node.layer && Math.abs(other.across - node.across) < least;
        expect([...places.values()].some((other) => near(other, 1)) || lanes.some((lane) => near(lane, 0.6))).toBe(
          false,
        );
        expect(node.layer < layers && node.across >= 0.5 && node.across <= breadth - 0.5).toBe(true);
      }
    }),
  );
});

it("leaves out implied edges, also among 100 steps that all need each other", () => {
  const names = Array.from({ length: 100 }, (_, at) => `s${at}`);
  const { edges } = layOut(new Map(names.map((name, at) => [name, names.slice(0, at)])));
  expect(edges.map(({ from, to }) => [from, to])).toEqual(names.slice(1).map((name, at) => [names[at], name]));
});

it("uncrosses edges, and puts a lone handler of failures last", () => {
  const { places } = layoutOf({ clean: [], a: [], b: [], afterB: ["b"], afterA: ["a"] }, ["clean"]);
  const isAbove = (one: string, other: string): boolean =>
    Number(places.get(one)?.across) < Number(places.get(other)?.across);
  expect(isAbove("afterA", "afterB")).toBe(isAbove("a", "b"));
  expect(places.get("clean")?.layer).toBe(1);
});

it("takes the needs of a step from all its paths", () => {
  expect(needsOf({ after: ["a"], each: "b.parts", until: "c", if: "d.x.y", unless: "e" })).toEqual([
    "a",
    "b",
    "c",
    "d",
    "e",
  ]);
  expect(needsOf({ after: ["a"], each: "a.parts", if: "input.x" })).toEqual(["a"]);
  const steps = [{ queue: "q" }, { queue: "q", each: "a" }, { event: "e" }, { sleep: 90 }, { until: "a.at" }];
  expect(steps.map(kindOf)).toEqual(["job in q", "jobs in q", "event e", "sleep 1 min 30 s", "until a.at"]);
});

it("breaks a long name of a step into lines, and loses no character", async () => {
  expect(linesOfName("charge-the-card-of-the-customer", 24)).toEqual(["charge-the-card-of-the-", "customer"]);
  await fc.assert(
    fc.property(fc.stringMatching(/^[aW_.-]{1,63}$/, { size: "max" }), (name) => {
      const lines = linesOfName(name, 24);
      expect([lines.join(""), lines.filter(({ length }) => length > 24)]).toEqual([name, []]);
    }),
  );
});

const jobs = { open: 1, done: 2, failed: 1 };

it.each<[StepJson, RunStepJson, string, number]>([
  [{ queue: "q" }, { state: "done", skipped: true }, "skipped", 0],
  [{ queue: "q" }, { state: "done", jobs }, "done", 1],
  [{ queue: "q" }, { state: "running", jobs }, "running", 0],
  [{ queue: "q" }, { state: "cancelled", jobs: { open: 0, done: 0, failed: 0 } }, "cancelled", 0],
  [{ queue: "q" }, { state: "cancelled", jobs: { open: 0, done: 1, failed: 0 } }, "done despite the cancel", 1],
  [
    { each: "input.list" },
    { state: "cancelled", jobs: { open: 0, done: 10, failed: 0 } },
    "done despite the cancel",
    1,
  ],
  [{ each: "input.list" }, { state: "cancelled", jobs: { open: 0, done: 1, failed: 0 } }, "cancelled, 1 of 10", 0.1],
  [{ event: "e" }, { state: "running" }, "waiting", 0],
  [{ each: "input.list" }, { state: "running", jobs }, "1 failed, 2 done", 0.2],
  [{ each: "input.list" }, { state: "running", jobs: { ...jobs, failed: 0 } }, "2 of 10", 0.2],
  [{ each: "input.count", chunk: 3 }, { state: "running", jobs }, "1 failed, 2 done", 0.4],
  [{ each: "input.list", key: "id" }, { state: "running", jobs }, "1 failed, 2 done", 0.5],
  [{ each: "omitted.list" }, { state: "cancelled", jobs: { ...jobs, failed: 0, open: 0 } }, "cancelled, 2 done", 1],
])("tells the progress of %j in %j", (definition, step, text, done) => {
  const input = { list: Array.from({ length: 10 }), count: 13 };
  expect(progressOf({ input, steps: { step }, definition: { step: definition } }, "step")).toMatchObject({
    text,
    done,
  });
});

it("counts the jobs of a step whose count has kept its digits", () => {
  const step = { state: "running", jobs: { open: 1, done: 2, failed: 0 } } as RunStepJson;
  const run = { input: parseWithDigits("13.0"), steps: { step }, definition: { step: { each: "input" } } };
  expect(progressOf(run, "step").text).toBe("2 of 13");
});
