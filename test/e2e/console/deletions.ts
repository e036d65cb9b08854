/** A button that deletes many things deletes only those that its dialog names. */
import { expect } from "vitest";
import { addDead } from "./dead-jobs.ts";
import { createFixture, it } from "./fixture.ts";

it("pauses a queue, cancels a job, and deletes only the jobs of one state", async () => {
  const fixture = await createFixture();
  const { show, button, confirm, ask } = fixture;
  await addDead(fixture, "mail", 1, () => "no");
  await ask("POST", "/queues/mail/jobs", {});
  await show("queues/mail?state=waiting");
  await button("Pause queue").click();
  await button("Resume queue").waitFor();
  await confirm("Cancel job");
  await show("queues/mail?state=cancelled");
  await confirm("Delete all");
  await expect
    .poll(async () => ask("GET", "/queues/mail"))
    .toMatchObject({ paused: true, jobs: { waiting: 0, dead: 1, cancelled: 0 } });
});

it("names the keys of a lease before it revokes it", async () => {
  const { synod, page, show, rows, button, sees, ask } = await createFixture();
  await ask("POST", "/leases", { id: "7", ttl: 7_200 });
  for (const key of ["a", "b", "c"]) await synod.put(key, "", { lease: "7" });
  await show("leases");
  await rows.getByRole("link", { name: "7" }).click();
  await sees("Time to live2 h");
  await button("Revoke").click();
  expect(await page.getByRole("dialog").innerText()).toContain("all keys tied to it (3 at present)");
  await button("Back").click();
  expect(await synod.get("a")).not.toBeNull();
  await button("Revoke").click();
  await button("Revoke", page.getByRole("dialog")).click();
  await sees("This namespace has no leases");
  expect(await synod.get("a")).toBeNull();
});
