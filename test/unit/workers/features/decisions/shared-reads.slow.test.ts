/** Shared reads of the largest decisions. Times are virtual. */
import { expect, it } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { idsOf, warmed } from "./observing.ts";

it("[R17] shared reads of the largest values start no ballot", async () => {
  const { deployment, gateway } = await warmed();
  const writer = deployment.gateway("enam");
  const ids = idsOf(25);
  for (const id of ids) await writer.must(`PUT /decisions/${id}`, "x".repeat(limits.requests.decisionValueBytes));
  const calls = await deployment.callsOf(async () => {
    const responses = await deployment.until(Promise.all(ids.map(async (id) => gateway.start(`GET /decisions/${id}`))));
    expect(responses.map(({ status }) => status)).toEqual(ids.map(() => 200));
  });
  expect(calls.filter(({ message }) => message.includes("prepare"))).toEqual([]);
});
