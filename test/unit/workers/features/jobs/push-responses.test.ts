/** What the response of a proxy means, with and without `push.strict`. */
import { expect, it } from "vitest";
import { reportOf } from "../../../../../workers/features/jobs/push.ts";

it.each([
  [200, false, { type: "done" }],
  [302, false, { type: "failed", retry: true }],
  [400, false, { type: "failed", retry: false }],
  [404, false, { type: "failed", retry: true }],
  [405, false, { type: "failed", retry: true }],
  [500, true, { type: "failed", retry: true, afterMs: null }],
  [502, true, { type: "failed", retry: true, afterMs: 7000 }],
  [503, false, { type: "refused", counts: true, afterMs: 7000 }],
  [504, true, { type: "failed", retry: true, afterMs: 7000 }],
])("[J75] an unmarked %i is a refusal in a strict queue", async (status, counts, usual) => {
  const page = (more = {}) => new Response("maintenance", { status, headers: { "retry-after": "7", ...more } });
  expect(await reportOf(page(), true)).toMatchObject({ type: "refused", counts, afterMs: 7000 });
  expect(await reportOf(page())).toMatchObject(usual);
  expect(await reportOf(page({ "synod-outcome": usual.type }), true)).toMatchObject(usual);
});
