/** The configuration that `npx wrangler deploy` uses. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";

const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), "utf8");
const namesIn = (text: string, pattern: RegExp): readonly string[] => (text.match(pattern) ?? []).toSorted();
const config = read("wrangler.toml");

it("does not log every call, which the platform bills", () => {
  expect(config).toMatch(/^\[observability\.logs\]\n[^[]*^invocation_logs = false$/m);
});

it("declares the same classes as the manual's form with exports", () => {
  const classes = namesIn(read("workers/gateway.ts"), /\w+(?= \} from "\.\/objects\/)/g);
  expect(classes).toContain("Replica");
  expect(namesIn(config, /(?<=new_sqlite_classes = .*")\w+/g)).toEqual(classes);
  expect(namesIn(read("docs/reference/worker-and-settings.md"), /^\w+(?= = \{ type = "durable-object")/gm)).toEqual(
    classes,
  );
});
