/** The previews of a deployment, as Wrangler reads them from the configuration. */
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";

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
  async (path) => {
    const wrangler = await import("wrangler");
    const file = fileURLToPath(new URL(`../../../${path}`, import.meta.url));
    const parsed = wrangler.unstable_readConfig({ config: file }) as Entries & { readonly previews?: Entries };
    expect(parsed.previews && bindingsIn(parsed.previews)).toEqual(bindingsIn(parsed));
  },
);
