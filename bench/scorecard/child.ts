/** The process that runs the scenarios for one side. Its argument is the checkout of a release, or null for the working tree. */
import { enableCompileCache } from "node:module";
import { join } from "node:path";
import type { Figures } from "./comparison.ts";
import { hashLoadedCode, importFromRelease } from "./sources.ts";

export type Request =
  | { readonly type: "describe" }
  | { readonly type: "run"; readonly scenario: string; readonly seed: number };

export type Reply =
  | { readonly type: "description"; readonly scenarios: readonly string[]; readonly codeHash: string }
  | { readonly type: "figures"; readonly figures: Figures }
  | { readonly type: "error"; readonly stack: string };

enableCompileCache(join(import.meta.dirname, "../../node_modules/.cache/compiled"));

const checkout = JSON.parse(process.argv[2] ?? "null") as string | null;
if (checkout !== null) importFromRelease(checkout);
const codeHash = hashLoadedCode();

async function answer(request: Request): Promise<Reply> {
  try {
    // A static import would load the server before the hooks are in place.
    const { runScenario, scenarioNames } = await import("./scenarios.ts");
    if (request.type === "describe") return { type: "description", scenarios: scenarioNames, codeHash: codeHash() };
    return { type: "figures", figures: await runScenario(request.scenario, request.seed) };
  } catch (error) {
    return { type: "error", stack: String(error instanceof Error ? error.stack : error) };
  }
}

process.on("message", (request: Request) => void answer(request).then((reply) => process.send?.(reply)));
process.send?.("ready");
