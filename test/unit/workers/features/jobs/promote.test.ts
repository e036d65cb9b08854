/** Who may run a delayed job now. */
import { expect, it } from "vitest";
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
