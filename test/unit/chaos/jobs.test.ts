/** Each rule of the chaos run with jobs fails for the evidence that breaks it. */
import { expect, it } from "vitest";
import { judgeJobs, type Evidence } from "../../stress/chaos/jobs/judge.ts";

const id = "q:2-0";
const job = { id, key: "a", state: "done", attempts: 2, result: { key: "a", token: 7 } };
const seen = [
  { id, token: 3, wroteAt: null },
  { id, token: 3, wroteAt: 4 },
  { id, token: 7, wroteAt: null },
];
const broken = (changes: Partial<Evidence>): string =>
  judgeJobs({ accepted: [{ id, key: "a" }], seen, stored: [job], ...changes })
    .flatMap(({ check, verdict }) => (verdict === "violated" ? check : []))
    .join();

it.each<[string, Partial<Evidence>, RegExp]>([
  ["a job that was done by its second attempt", {}, /^$/],
  ["a lost job", { stored: [] }, /J3/],
  ["a job that died early", { stored: [{ ...job, state: "dead" }] }, /J3/],
  ["two jobs of one key", { stored: [job, { ...job, id: "q:5-0" }] }, /each key/],
  ["a token at two workers", { seen: [...seen, { id, token: 7, wroteAt: null }] }, /two handlers/],
  ["a late write", { seen: [...seen, { id, token: 3, wroteAt: 8 }] }, /wrote after/],
  ["an attempt after the result", { seen: [...seen, { id, token: 9, wroteAt: null }] }, /J2/],
])("judges %s", (_, changes, expected) => {
  expect(broken(changes)).toMatch(expected);
});
