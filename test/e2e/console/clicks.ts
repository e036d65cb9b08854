/** One click does one thing. `every-write.slow.test.ts` repeats the main cases for every button. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { addDead } from "./dead-jobs.ts";
import { announcements, createFixture, it } from "./fixture.ts";
import { doubleClick, loseNext, setGap, writesOf } from "./pointer.ts";
import { writingButtons } from "./writing-buttons.ts";

test("the list of the buttons that write is complete", () => {
  const root = join(import.meta.dirname, "../../../console");
  const found = (pattern: RegExp): readonly (readonly [file: string, text: string])[] =>
    globSync("**/*.{ts,tsx}", { cwd: root }).flatMap((file) =>
      [...readFileSync(join(root, file), "utf8").matchAll(pattern)].map(([text]) => [file, text] as const),
    );
  const filesWith = (pattern: RegExp): readonly string[] => found(pattern).map(([file]) => file);
  const [forms, actions] = [true, false].map((is) => writingButtons.filter(({ kind }) => (kind === "form") === is));

  // An `Action` whose labels cannot be read appears with its source text, and so fails the test.
  const labels = found(/<Action\b(\s+label=("[^"]*"|\{[^}]*\}))?/g).flatMap(([file, text]) =>
    (text.match(/"[^"]*"/g) ?? [text]).map((label) => `${file} ${label}`),
  );
  expect(labels.toSorted()).toEqual(actions?.map(({ file, label }) => `views/${file} "${label}"`).toSorted());
  const writers = new Set(["parts/outcomes.tsx", ...(forms ?? []).map(({ file }) => `views/${file}`)]);
  expect(filesWith(/\buseWriter\(/g).toSorted()).toEqual([...writers].toSorted());
  expect(new Set(filesWith(/\battempt\(/g))).toEqual(new Set(["parts/action.tsx", "parts/outcomes.tsx"]));
  expect(filesWith(/\bwrite\(/g).toSorted()).toEqual(["parts/outcomes.tsx", "state/writes.ts"]);
  // These two only read with a `POST`.
  const posters = filesWith(/\bsend(<.*>)?\(\s*\{\s*method: (?!"GET")/g);
  expect(posters.toSorted()).toEqual(["state/access.ts", "views/keys/entry.ts"]);
});

it("retries one job for a double click, and each job that the user goes through", async () => {
  const fixture = await createFixture();
  const { page, show, button, rows } = fixture;
  await addDead(fixture, "mail", 8, () => "declined");
  await show("queues/mail");
  const announced = await announcements(fixture);
  const ids = await rows.locator("th .code").allInnerTexts();
  const gone = async (at: number): Promise<void> =>
    rows.filter({ hasText: `${ids[at]}` }).waitFor({ state: "detached" });

  await doubleClick(button("Retry").first(), 450, async () => gone(0));
  await expect.poll(announced).toContain(`${ids[0]}: The job will run again`);
  expect(writesOf(fixture)).toHaveLength(1);

  // The pointer rests, and the next row moves under it.
  await setGap(page, 700);
  await button("Retry").first().click();
  await gone(1);

  // The user does not wait for the responses.
  const { promise: held, resolve: release } = Promise.withResolvers<void>();
  await page.route(/\/retry$/, async (route) => held.then(async () => route.continue()));
  await setGap(page, 100);
  for (const at of [1, 2]) await button("Retry").nth(at).click();
  for (const at of [3, 4]) await button("Retry").nth(at).press("Enter");
  release();
  await expect.poll(async () => rows.locator("th .code").allInnerTexts()).toEqual([ids[2], ids[7]]);
});

it("adds once for the system's double click and for a held key, and confirms no dialog with a second click", async () => {
  const fixture = await createFixture();
  const { synod, page, show, button } = fixture;
  await synod.add("stock", 10);
  await show("keys/stock");
  const shows = async (text: string): Promise<void> => page.locator("pre", { hasText: text }).first().waitFor();
  await button("Add").click();
  await shows("11");
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  // A write of the second click would have left before this request.
  await page.evaluate(async () => (await fetch("/time")).text());
  expect(writesOf(fixture)).toHaveLength(1);
  await page.keyboard.down("Enter");
  await shows("12");
  await page.keyboard.down("Enter");
  await page.keyboard.up("Enter");

  await doubleClick(button("Delete"), 250, async () => {
    const [opener, confirmation] = [button("Delete").first(), button("Delete", page.getByRole("dialog"))];
    const [from, to] = [await confirmation.boundingBox(), await opener.boundingBox()];
    // On a small screen, the dialog's button can appear under the pointer.
    const shift = `${(to?.x ?? 0) - (from?.x ?? 0)}px ${(to?.y ?? 0) - (from?.y ?? 0)}px`;
    await page.getByRole("dialog").evaluate((dialog, by) => void (dialog.style.translate = by), shift);
  });
  await button("Back").press("Enter");
  expect([writesOf(fixture).length, (await synod.get("stock"))?.text()]).toEqual([2, "12"]);
});

it("pauses again after a lost response, a closed error and a colleague's resume", async () => {
  const fixture = await createFixture();
  const { show, button, ask } = fixture;
  await ask("PUT", "/schedules/yearly", { cron: "@yearly", zone: "UTC", job: { queue: "reports" } });
  await show("schedules/yearly");
  const announced = await announcements(fixture);
  await loseNext(fixture, "response");
  await button("Pause schedule").click();
  await button("Close").click();
  await ask("POST", "/schedules/yearly/resume");
  await button("Refresh").click();
  await button("Pause schedule").click();
  await expect.poll(announced).toContain("yearly: The schedule is paused");
  expect(await ask("GET", "/schedules/yearly")).toMatchObject({ paused: true });
});
