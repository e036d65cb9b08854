/** A write goes ahead only if its key, job or instance is as the user has seen it. Otherwise the user is asked. */
import { expect } from "vitest";
import { addDead } from "./dead-jobs.ts";
import { announcements, createFixture, it, type Fixture } from "./fixture.ts";
import { loseNext, writesOf } from "./pointer.ts";

const web = { address: "127.0.0.1", port: 80, ttl: 3_600 };

const asked = async ({ page }: Fixture, text: string | RegExp): Promise<void> =>
  page.getByRole("dialog").filter({ hasText: text }).waitFor();

it("adds to a counter that others change, keeps its ttl, and does not create an expired one again", async () => {
  const fixture = await createFixture();
  const { synod, show, button } = fixture;
  await synod.put("hits", "1", { ttl: 3_600 });
  await show("keys/hits");
  const announced = await announcements(fixture);
  await button("Pause").click();
  await synod.add("hits", 5);
  await button("Add").click();
  await expect.poll(announced).toContain("hits: 1 is added");
  await fixture.sees(/Expires.*7/s);

  await synod.put("hits", "7", { ttl: 1 });
  await expect.poll(async () => synod.get("hits")).toBeFalsy();
  await button("Add").click();
  await asked(fixture, /was deleted, or has expired\. Nothing was changed/);
  expect(await synod.get("hits")).toBeFalsy();
});

it.for(["ttl", "lease"])("says that a key would be permanent after its %s has ended in an edit", async (kind) => {
  const { synod, page, show, button, sees, ask } = await createFixture();
  await ask("POST", "/leases", { id: "7", ttl: 3_600 });
  await ask("PUT", `/kv/session?${kind === "ttl" ? "ttl=3600" : "lease=7"}`, {});
  await show("keys/session");
  await button("Edit").click();
  await page.locator("textarea").fill("mine");
  await ask("DELETE", kind === "ttl" ? "/kv/session" : "/leases/7");
  await button("Save").click();
  await sees("If you create it again, it is permanent");
  expect(await synod.get("session")).toBeFalsy();
  await button("Create it again").click();
  await expect.poll(async () => (await synod.get("session"))?.text()).toBe("mine");
});

it("asks before it retries a job that a colleague has cancelled meanwhile", async () => {
  const fixture = await createFixture();
  const { show, button, ask, rows } = fixture;
  await addDead(fixture, "mail", 1, () => "declined");
  await show("queues/mail");
  const id = await rows.locator("th .code").innerText();
  await button("Pause").click();
  await ask("POST", `/jobs/${id}/retry`);
  await ask("DELETE", `/jobs/${id}`);
  await button("Retry").click();
  await asked(fixture, "The job was dead, and is now cancelled. Nothing was changed");
  expect(writesOf(fixture)).toEqual([]);
  await button("Retry anyway").click();
  await expect.poll(async () => ask("GET", `/jobs/${id}`)).toMatchObject({ state: "waiting" });
});

it("asks only if a colleague has changed the same field of an instance, and registers no instance again", async () => {
  const fixture = await createFixture();
  const { page, show, button, ask } = fixture;
  const dialog = page.getByRole("dialog");
  const change = async (weight: string, meanwhile: () => Promise<unknown>): Promise<void> => {
    await button("Change").click();
    await page.getByLabel("Weight (0").fill(weight);
    await meanwhile();
    await button("Change", dialog).click();
  };
  await ask("PUT", "/services/web/web-1", web);
  await show("services/web");
  await change("2", async () => ask("PATCH", "/services/web/web-1", { meta: { load: "9" } }));
  await fixture.sees("weight 2");

  await change("3", async () => ask("PATCH", "/services/web/web-1", { weights: { passing: 8 } }));
  await asked(fixture, "Its weight is now 8");
  await button("Change anyway").click();
  await fixture.sees("weight 3");

  await change("4", async () => {
    await ask("DELETE", "/services/web/web-1");
    await ask("PUT", "/services/web/web-1", { ...web, weights: { passing: 3, warning: 1 } });
  });
  await asked(fixture, "The instance has registered again");
  await ask("DELETE", "/services/web/web-1");
  await button("Change anyway").click();
  await asked(fixture, "Not found");
  expect(await ask("GET", "/services/web?health=any")).toMatchObject({ instances: [] });
});

it("warns before the maintenance of the last healthy instance, also if it has only just become the last", async () => {
  const fixture = await createFixture();
  const { page, show, button, ask, rows, sees } = fixture;
  const [dialog, row] = [page.getByRole("dialog"), rows.filter({ hasText: "web-1" })];
  await ask("PUT", "/services/web/web-1", web);
  await ask("PUT", "/services/web/web-2", { ...web, checks: [{ kind: "plain", status: "warning" }] });
  await show("services/web");
  await button("Start maintenance", row).click();
  expect(await dialog.innerText()).not.toContain("last healthy");
  await loseNext(fixture, "request");
  await button("Start maintenance", dialog).click();
  await asked(fixture, "outcome: unknown");
  await ask("PUT", "/services/web/web-2/maintenance", { reason: "repair" });
  await ask("DELETE", "/services/web/web-1");
  await ask("PUT", "/services/web/web-1", web);
  await button("Retry").click();
  await asked(fixture, /registered again, and it is the last healthy instance.*may or may not.*anyway/s);
  await button("Close").click();

  await sees("In maintenance1");
  await button("Start maintenance", row).click();
  await asked(fixture, "It is the last healthy instance");
  await button("Start maintenance", dialog).click();
  await sees("In maintenance2");
});

it("asks before it ends a maintenance that a colleague has begun for another reason", async () => {
  const fixture = await createFixture();
  const { show, button, ask } = fixture;
  await ask("PUT", "/services/web/web-1", web);
  await ask("PUT", "/services/web/web-1/maintenance", { reason: "deploy" });
  await show("services/web");
  await button("Pause").click();
  await ask("DELETE", "/services/web/web-1/maintenance");
  await ask("PUT", "/services/web/web-1/maintenance", { reason: "the disk is failing" });
  await button("End maintenance").click();
  await asked(fixture, "Someone else has changed its maintenance");
});
