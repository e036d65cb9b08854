/**
 * Repairs the set-up of a release's test that no longer reaches the state that the test is about. An excuse in
 * `differing.ts` would switch off the test's assertions too. No assertion may be changed here.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Release } from "../released/versions.ts";

interface Repair {
  readonly version: Release;
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

const repairs: readonly Repair[] = [
  {
    // The tests need a connection that the library knows, but announce it before the library has sent or holds anything.
    version: "0.11.0",
    file: "test/unit/client/connections.test.ts",
    from: "  session.send();\n  await pass(roundTripMs);\n",
    to: `  const first = new Synod(\`https://\${host}\`, { fetch: async () => (session.send(), granted()) });
  await first.lock("a");
  first.close();
  await pass(roundTripMs);
`,
  },
  // These manuals were written for ky 1. The repository has ky 2, which has renamed the option.
  ...(["0.8.0", "0.9.0"] as const).map((version) => ({
    version,
    file: "docs/guides/services.md",
    from: "prefixUrl:",
    to: "prefix:",
  })),
];

/** @throws {Error} unless each text to replace occurs exactly once. */
export function repairSetUps(version: Release, stage: string): void {
  for (const { file, from, to } of repairs.filter((repair) => repair.version === version)) {
    const path = join(stage, file);
    const parts = readFileSync(path, "utf8").split(from);
    if (parts.length !== 2) throw new Error(`${version}/${file} must have the text of its repair exactly once`);
    writeFileSync(path, parts.join(to));
  }
}
