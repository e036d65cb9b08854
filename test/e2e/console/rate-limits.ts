/** Rate limits. */
import { expect } from "vitest";
import { createFixture, it } from "./fixture.ts";

it("lists the rate limits in use, and resets one", async () => {
  const { synod, show, rows, confirm, sees } = await createFixture();
  await show("limits");
  await sees("No rate limit is in use");
  const options = { limit: 5, per: 7_200 };
  await synod.limit("login/<ada> é?", { ...options, cost: 5 });
  await synod.limit("login/grace", options);
  await show("limits?prefix=login");
  const cells = async (): Promise<string[]> => rows.locator(".cell").allInnerTexts();
  const [refuses, grace] = [
    expect.stringContaining("refuses for") as unknown,
    ["login/grace", "5 in 2 h", "4", "allows", "Reset"],
  ];
  await expect.poll(cells).toEqual(["login/<ada> é?", "5 in 2 h", "0", refuses, "Reset", ...grace]);
  await confirm("Reset", rows.first());
  await expect.poll(cells).toEqual(grace);
});
