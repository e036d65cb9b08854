/**
 * Runs every client and collects the results. The clients share one Synod and use distinct names, except that
 * Prometheus has its own Synod. Used by `../services.test.ts` and `main.ts`.
 */
import { dig } from "./dig.ts";
import { curl, digHttps, kdig } from "./doh.ts";
import { haproxy } from "./haproxy.ts";
import { noNamespace } from "./namespace.ts";
import { npmConsul } from "./npm-consul.ts";
import { missing } from "./programs.ts";
import { prometheus } from "./prometheus.ts";
import { noPythonConsul, pythonConsul } from "./python-consul.ts";
import type { Setting } from "./fixture.ts";
import { Tally, type CheckResult } from "./tally.ts";

export interface Part {
  readonly client: string;
  /** Why it cannot be tried here, or null. */
  readonly skipped: () => string | null;
  readonly run: (tally: Tally, setting: Setting) => Promise<void>;
}

const front = ["haproxy", "curl", "openssl"] as const;

export const parts: readonly Part[] = [
  { client: "npm consul", skipped: () => null, run: npmConsul },
  { client: "python3-consul", skipped: noPythonConsul, run: pythonConsul },
  { client: "prometheus", skipped: () => missing("prometheus") ?? noNamespace(), run: prometheus },
  { client: "dig", skipped: () => missing("dig"), run: dig },
  { client: "dig +https", skipped: () => missing("dig", ...front), run: digHttps },
  { client: "kdig +https", skipped: () => missing("kdig", ...front), run: kdig },
  { client: "curl --doh-url", skipped: () => missing(...front), run: curl },
  { client: "haproxy", skipped: () => missing("haproxy"), run: haproxy },
];

export interface Outcome extends CheckResult {
  readonly skipped: string | null;
  readonly seconds: number;
}

/** Never throws. An error counts as a mismatch. */
export async function outcomeOf(part: Part, setting: Setting): Promise<Outcome> {
  const tally = new Tally(part.client, setting.mutant !== undefined);
  const skipped = part.skipped();
  const began = performance.now();
  if (skipped === null) await part.run(tally, setting).catch((error: unknown) => tally.failed(error));
  const { client, operations, assertions, mismatches, notes } = tally;
  return { client, operations, assertions, mismatches, notes, skipped, seconds: (performance.now() - began) / 1000 };
}
