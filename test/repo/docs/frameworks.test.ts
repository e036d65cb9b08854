/** The parts of the guide for frameworks that `test/package/platforms/frameworks.test.ts` replaces with its own. */
import { expect, it } from "vitest";
import { commandsOf } from "../../e2e/support/manual-page.ts";

it("both shells export the same registry before their dev command", () => {
  const [synod, app] = commandsOf("docs/guides/frameworks.md")
    .filter((commands) => commands.includes("npm run dev"))
    .map((commands) => commands[commands.indexOf("npm run dev") - 1]);
  expect(synod).toMatch(/^export CLOUDFLARE_DEV_REGISTRY_PATH="\$HOME\//);
  expect(app).toBe(synod);
});
