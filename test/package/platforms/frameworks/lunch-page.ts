/** Uses the guide's page as a visitor does, and checks what the page shows. */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { openPage } from "../browser.ts";

const daySeconds = 86_400;
const dayNow = (): number => Math.floor(Date.now() / 1000 / daySeconds);

/** Checks that the countdown shows the time left at some moment since `sentAt`, which is in seconds. */
function expectCountdown(shown: string | null | undefined, sentAt: number): void {
  // Synod runs on this machine. The margin covers the rounding, and the width of Synod's interval.
  const marginSeconds = 5;
  const secondsLeft = Number(shown);
  expect(secondsLeft).toBeLessThanOrEqual(daySeconds);
  const secondsFromSending = (2 * daySeconds - secondsLeft - (sentAt % daySeconds) + marginSeconds) % daySeconds;
  expect(secondsFromSending).toBeLessThan(Date.now() / 1000 - sentAt + 2 * marginSeconds);
}

/** The page has the lookup and the countdown before any script runs. */
async function expectRenderedOnServer(url: string): Promise<void> {
  const sentAt = Date.now() / 1000;
  const html = await (await fetch(url)).text();
  expect(html.replaceAll(/<!--.*?-->/g, "")).toContain("Kitchens: north");
  expectCountdown(/role="timer"[^>]*>(\d+)</.exec(html)?.[1], sentAt);
}

/** Opens the page, and waits until its countdown moves. Its scripts then run. */
async function open(page: Page, url: string): Promise<void> {
  const sentAt = Date.now() / 1000;
  await page.goto(url);
  const countdown = page.getByRole("timer");
  const first = await countdown.textContent();
  await expect.poll(async () => countdown.textContent()).not.toBe(first);
  expectCountdown(await countdown.textContent(), sentAt);
}

/** @returns the page's answer. */
async function choose(page: Page, url: string, dish: string): Promise<string> {
  await open(page, url);
  await page.getByRole("button", { name: dish }).click();
  return page.locator("output").innerText();
}

/**
 * Needs a Synod with the guide's kitchen, and without a decision.
 * @returns the bodies of the responses that the browser has received.
 */
export async function expectLunchPage(url: string): Promise<string> {
  await expectRenderedOnServer(url);

  const page = await openPage();
  page.setDefaultTimeout(120_000);
  // A dev server prepares the page's dependencies during the first visit, and may then reload the page.
  await open(page, url);

  const errors: string[] = [];
  const bodies: Promise<string>[] = [];
  page.on("pageerror", ({ message }) => errors.push(message));
  page.on("console", (message) => /hydrat/i.test(message.text()) && errors.push(message.text()));
  page.on("requestfinished", (request) => {
    // The browser discards a body when it leaves the page.
    bodies.push(
      request
        .response()
        .then(async (response) => (await response?.text()) ?? "")
        .catch(() => ""),
    );
  });

  const day = dayNow();
  const answers = [await choose(page, url, "soup"), await choose(page, url, "salad")];
  expect(answers[0]).toBe("You chose soup.");
  // After midnight, the second proposal belongs to another decision.
  if (dayNow() === day) expect(answers[1]).toBe("The lunch is already soup.");
  expect(errors).toEqual([]);

  const received = (await Promise.all(bodies)).join("\n");
  await page.close();
  expect(received).toContain("north");
  return received;
}
