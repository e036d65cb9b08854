/** Who may run a delayed job now, and what happens during an upgrade. */
import { expect, it, vi } from "vitest";
import { regions } from "../../../../support/gateway/context.ts";
import { Gateway, rule } from "../../../../support/gateway/permissions.ts";

async function delayed() {
  const gateway = new Gateway();
  const { id } = await gateway.root.must("POST /queues/mail/jobs", { delay: 3600 });
  return { gateway, promote: `POST /jobs/${String(id)}/promote` };
}

it.each([
  ["manage", "mail", 200],
  ["manage", "other", 403],
  ["add", "mail", 403],
  ["work", "mail", 403],
] as const)("a promotion in the queue mail by a token that may %s %s gets %i", async (may, queue, status) => {
  const { gateway, promote } = await delayed();
  expect((await gateway.token(rule("jobs", may, queue)).send(promote)).status).toBe(status);
});

it("[L10] a promotion is not sent to replicas without its semantics", async () => {
  const { gateway, promote } = await delayed();
  const { context, root } = gateway;
  for (const region of regions) context.memory.semantics.set(context, region, 7);
  // The store of this test would name the newest semantics in its replies.
  vi.spyOn(context.memory.semantics, "set").mockReturnValue();
  expect((await root.send(promote)).json).toMatchObject({ code: "unknown-semantics", outcome: "not-applied" });
});
