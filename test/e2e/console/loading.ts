/** Loads each view once, with the data of the demo. `every-view.ts` also checks its layout and its accessibility. */
import { expect } from "vitest";
import { demoViews } from "./demo-views.ts";
import { createFixture, it } from "./fixture.ts";
import { writesOf } from "./pointer.ts";

it("each view loads without a problem, and only reads", async () => {
  const fixture = await createFixture();
  for (const view of await demoViews(fixture)) {
    await fixture.show(view);
    expect.soft(await fixture.page.locator(".problem.bad").allInnerTexts(), view).toEqual([]);
  }
  expect(writesOf(fixture).map((one) => one.url())).toEqual([]);
});
