/** The user goes on while a question is open, or a write is under way. */
import { expect } from "vitest";
import { announcements, createFixture, it, loaded, type Fixture } from "./fixture.ts";

/** Holds the requests with this method. @returns a function that lets them go on. */
async function holdRequests({ page }: Fixture, method: string): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  await page.route(/\/(kv\/|leases\/|txn$)/, async (route) => {
    if (route.request().method() === method) await promise;
    await route.continue();
  });
  return resolve;
}

it("names the namespace in a question, and withdraws the question in another namespace", async () => {
  const { namespace, synod, page, show, button, sees } = await createFixture();
  await synod.put("a", "");
  await show("keys/a");
  await button("Delete").click();
  expect(await page.getByRole("dialog").innerText()).toContain(`a in the namespace ${namespace}`);
  await show("keys/a?ns=unused");
  await sees("This key does not exist");
  expect(await page.getByRole("dialog").count()).toBe(0);
});

it("stays where the user has gone when a save ends late, and tells its outcome", async () => {
  const fixture = await createFixture();
  const { synod, page, show, button } = fixture;
  await show("decisions");
  const announced = await announcements(fixture);
  for (const outcome of ["The value is saved", "a: Save was not applied"]) {
    await show("new-key/a");
    await page.locator("textarea").fill(outcome);
    const release = await holdRequests(fixture, "PUT");
    await button("Save").click();
    // What the user typed now would be lost when the form closes.
    await page.locator("textarea[readonly]").waitFor();
    await show("leases?ns=unused");
    release();
    await expect.poll(announced).toContain(outcome);
    await loaded(page);
    expect(new URL(page.url()).hash).toBe("#/leases?ns=unused");
    await page.unrouteAll();
  }
  expect((await synod.get("a"))?.text()).toBe("The value is saved");
});

it("keeps a second question open when an earlier write ends, and stays in the view", async () => {
  const fixture = await createFixture();
  const { page, show, button, ask } = fixture;
  for (const id of ["7", "8"]) await ask("POST", "/leases", { id, ttl: 7_200 });
  await show("leases/7");
  const [announced, release] = [await announcements(fixture), await holdRequests(fixture, "DELETE")];
  await button("Revoke").click();
  await button("Revoke", page.getByRole("dialog")).click();
  await button("Close").click();
  await show("leases/8");
  await button("Revoke").click();
  release();
  await expect.poll(announced).toContain("7: The lease is revoked");
  expect(await page.getByRole("dialog").innerText()).toContain("Revoke lease 8");
  expect(new URL(page.url()).hash).toBe("#/leases/8");
  expect(await ask("GET", "/leases")).toMatchObject({ leases: [{ id: "8" }] });
});

it("offers no action on the old version of a key after a save", async () => {
  const fixture = await createFixture();
  const { synod, page, show, button, confirm } = fixture;
  await synod.put("a", "old");
  await show("keys/a");
  await button("Edit").click();
  const releaseReads = await holdRequests(fixture, "POST");
  await button("Save").click();
  await page.locator("textarea").waitFor({ state: "detached" });
  expect([await button("Edit").count(), await button("Delete").count()]).toEqual([0, 0]);
  releaseReads();
  await confirm("Delete");
  expect(await synod.get("a")).toBeFalsy();
});
