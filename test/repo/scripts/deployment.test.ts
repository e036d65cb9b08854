/** The configuration that `npx wrangler deploy` uses. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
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

/** The entries that a preview does not inherit. */
interface Entries {
  readonly vars?: object;
  readonly durable_objects?: { readonly bindings?: readonly object[] };
  readonly ratelimits?: readonly { readonly name: string }[];
}

const bindingsIn = (entries: Entries): object => ({
  variables: Object.keys(entries.vars ?? {}),
  objects: entries.durable_objects?.bindings ?? [],
  limiters: entries.ratelimits?.map(({ name }) => name) ?? [],
});

it.for(["wrangler.toml", "examples/worker/wrangler.jsonc", "examples/standalone/wrangler.jsonc"])(
  "a preview of %s has the variables and bindings of production",
  { tags: "long" },
  async (path) => {
    const wrangler = await import("wrangler");
    const file = fileURLToPath(new URL(`../../../${path}`, import.meta.url));
    const parsed = wrangler.unstable_readConfig({ config: file }) as Entries & { readonly previews?: Entries };
    expect(parsed.previews && bindingsIn(parsed.previews)).toEqual(bindingsIn(parsed));
  },
);
