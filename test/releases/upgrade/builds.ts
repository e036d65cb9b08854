/** Bundles the Worker of releases and of the working tree. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { bundleWorker } from "../../../src/launcher/bundle.ts";
import { checkoutOf } from "../recorded/checkout.ts";
import type { Release } from "../recorded/versions.ts";
import type { Settings } from "./instruments.ts";

export type Version = Release | "current";

/** Every version keeps less history than it does in production, so that forcing a snapshot takes fewer writes. */
export const retention = { keptSlots: 200, historyRevisions: 1000 } as const;

function withRetention(bundle: string): string {
  const limit = /\b(keptSlots|historyRevisions): \d\w*/g;
  if (new Set(bundle.match(limit)).size !== 2) throw new Error("a bundle does not have the two limits of the history");
  return bundle.replaceAll(limit, (_, name: keyof typeof retention) => `${name}: ${retention[name]}`);
}

/** The text of a version's Worker. Without settings it has no instruments. */
export type Builds = (version: Version, settings: Settings | null) => string;

/** @throws {MissingHistory} */
export async function buildAll(releases: ReadonlySet<Version>): Promise<Builds> {
  const directory = mkdtempSync(join(tmpdir(), "synod-builds-"));
  const bundle = async (entry: string): Promise<string> => {
    await bundleWorker(entry, join(directory, "bundle.js"));
    return withRetention(readFileSync(join(directory, "bundle.js"), "utf8"));
  };
  const built = new Map<Version, { readonly plain: string; readonly wrapped: string }>();
  try {
    for (const version of new Set([...releases, "current"] as const)) {
      const checkout = version === "current" ? resolve(import.meta.dirname, "../../..") : await checkoutOf(version);
      const gateway = join(checkout, "workers/gateway.ts");
      writeFileSync(join(directory, "entry.ts"), wrapping(gateway));
      built.set(version, { plain: await bundle(gateway), wrapped: await bundle(join(directory, "entry.ts")) });
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
  return (version, settings) => {
    const { plain = "", wrapped = "" } = built.get(version) ?? {};
    return settings === null ? plain : `const instrumentSettings = ${JSON.stringify(settings)};\n${wrapped}`;
  };
}

function wrapping(gateway: string): string {
  const classes = ["Acceptor", "Checker", "Clock", "Replica"];
  return `import { instrumented, moveClock } from ${JSON.stringify(join(import.meta.dirname, "instruments.ts"))};
import * as gateway from ${JSON.stringify(gateway)};
moveClock(instrumentSettings);
export * from ${JSON.stringify(gateway)};
export { default } from ${JSON.stringify(gateway)};
${classes.map((name) => `export const ${name} = instrumented(gateway.${name}, instrumentSettings);`).join("\n")}
`;
}
