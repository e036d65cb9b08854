/** The error for a name of a queue, a workflow or a schedule states the rule that Synod applies. */
import { expect, it } from "vitest";
import { freshNamespace, get, jsonIn, putJson } from "../../../runtime/api.ts";

it("accepts a name that ends in a dot, an underscore or a hyphen", async () => {
  const ns = freshNamespace();
  for (const name of ["a.", "a_", "a-"]) expect((await putJson(`${ns}/queues/${name}`, {})).ok).toBe(true);
});

it.each(["queues", "workflows", "schedules"])("says how a name of %s must begin", async (kind) => {
  const { detail } = await jsonIn(await get(`${freshNamespace()}/${kind}/-a`));
  expect(detail).toContain("letters, digits, dots, underscores and hyphens, and begins with a letter or a digit");
});
