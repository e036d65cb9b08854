/** Fills and sends the form that proposes a value. */
import type { Fixture } from "./fixture.ts";

export async function propose({ page, button }: Fixture, id: string, value: string): Promise<void> {
  await page.getByRole("textbox", { name: "Id", exact: true }).fill(id);
  await page.getByRole("textbox", { name: "Value" }).fill(value);
  await button("Propose").click();
}
