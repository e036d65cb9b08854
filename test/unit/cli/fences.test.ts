/** Which fencing token the writes of a program carry. */
import { expect, it } from "vitest";
import { fenceHeaders, fenceVariables } from "../../../src/cli/verbs/fences.ts";

const here = { SYNOD_URL: "http://a" };
const lock = fenceVariables("SYNOD_LOCK", "l;1", here);

it("without SYNOD_FENCES, sends the token of the job, otherwise of the lock, otherwise of the election", () => {
  const all = { ...here, SYNOD_JOB: "j;3", SYNOD_LOCK: "l;1", SYNOD_ELECTION: "e;2" };
  for (const fencing of ["always", "same-store"] as const) {
    expect(fenceHeaders(fencing, all)).toEqual({ "if-attempt": "j;3" });
    expect(fenceHeaders(fencing, { ...all, SYNOD_JOB: "" })).toEqual({ "if-lock": "l;1" });
    expect(fenceHeaders(fencing, { ...all, SYNOD_JOB: "", SYNOD_LOCK: "" })).toEqual({ "if-election": "e;2" });
    expect(fenceHeaders(fencing, here)).toEqual({});
  }
  expect(fenceHeaders("never", all)).toEqual({});
});

it.each([{ SYNOD_URL: "http://a/" }, { SYNOD_NAMESPACE: "" }, { SYNOD_NAMESPACE: "default" }])(
  "recognises the same store with %j",
  (same) => expect(fenceHeaders("same-store", { ...here, ...lock, ...same })).toEqual({ "if-lock": "l;1" }),
);

it.each([{ SYNOD_URL: "http://b" }, { SYNOD_NAMESPACE: "other" }])("adds a job without the token with %j", (other) => {
  const env = { ...here, ...lock, ...other };
  expect(fenceHeaders("same-store", env)).toEqual({});
  expect(fenceHeaders("always", env)).toEqual({ "if-lock": "l;1" });
  const inner = fenceVariables("SYNOD_ELECTION", "e;2", env);
  expect(fenceHeaders("same-store", { ...env, ...inner })).toEqual({ "if-election": "e;2" });
});

it("the innermost command fences, and the program still gets the outer token", () => {
  const working = { ...here, ...fenceVariables("SYNOD_JOB", "j;3", here) };
  const locked = { ...working, ...fenceVariables("SYNOD_LOCK", "l;1", working) };
  expect(fenceHeaders("always", locked)).toEqual({ "if-lock": "l;1" });
  expect(locked).toMatchObject({ SYNOD_JOB: "j;3" });
  expect(fenceHeaders("always", { ...locked, SYNOD_LOCK: "" })).toEqual({ "if-attempt": "j;3" });

  const workingAgain = { ...locked, ...fenceVariables("SYNOD_JOB", "k;4", locked) };
  expect(fenceHeaders("always", workingAgain)).toEqual({ "if-attempt": "k;4" });
});
