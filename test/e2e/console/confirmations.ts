/** Confirmations that must not claim more than has happened. */
import { expect } from "vitest";
import type { ClaimJson } from "../../../src/client/json-types.ts";
import { addDead, failAll } from "./dead-jobs.ts";
import { announcements, createFixture, it } from "./fixture.ts";

it("says how many jobs Retry all has retried, also if they belong to a workflow", async () => {
  const fixture = await createFixture();
  const { show, confirm, ask, button, sees } = fixture;
  await ask("PUT", "/workflows/order", { steps: { charge: { queue: "charge" } } });
  await ask("POST", "/workflows/order/runs", {});
  await failAll(fixture, "charge", () => "declined");
  await show("queues/charge");
  const announced = await announcements(fixture);
  await confirm("Retry all");
  await expect.poll(announced).toContain("No job was retried. A retry leaves out jobs of workflows");

  await addDead(fixture, "charge", 2, () => "declined");
  await button("Refresh").click();
  await sees("Dead 3");
  await confirm("Retry all");
  await expect.poll(announced).toContain("2 jobs will run again. A retry leaves out jobs of workflows");
});

it("confirms no cancellation of a job that still runs, or that has ended meanwhile", async () => {
  const fixture = await createFixture();
  const { synod, show, confirm, ask, button } = fixture;
  await ask("PUT", "/queues/mail", { lease: 3_600 });
  await synod.queue("mail").add([{ data: 1 }, { data: 2 }]);
  const [running, ending] = (await ask<ClaimJson>("POST", "/queues/mail/claims", { max: 2 })).jobs;
  await show(`jobs/${running?.id}`);
  const announced = await announcements(fixture);
  await confirm("Cancel job");
  await expect.poll(announced).toContain("The job runs until its worker stops");

  await show(`jobs/${ending?.id}`);
  await button("Pause").click();
  await ask("POST", "/attempts", { attempts: [{ id: ending?.id, token: ending?.token, done: 1 }] });
  await button("Cancel job").click();
  await button("Cancel job", fixture.page.getByRole("dialog")).click();
  await button("Cancel job anyway").click();
  await expect.poll(announced).toContain("Nothing was cancelled: the job is done");
});

it.for(["locks", "elections"])("confirms no removal of an entry of %s that was already gone", async (view) => {
  const fixture = await createFixture();
  const { show, confirm, ask, button } = fixture;
  const enter = async (): Promise<{ token: number }> =>
    ask("POST", `/${view}/a`, { ttl: 600, ...(view === "elections" && { value: "" }) });
  const { token } = await enter();
  await show(`${view}/a`);
  const announced = await announcements(fixture);
  await button("Pause").click();
  await ask("DELETE", `/${view}/a/${token}`);
  const next = await enter();
  await confirm("Remove");
  await expect.poll(announced).toContain("Nothing was removed");

  await fixture.rows.getByRole("cell", { name: String(next.token), exact: true }).waitFor();
  await confirm("Remove");
  await expect.poll(announced).toContain("The entry is removed");
});
