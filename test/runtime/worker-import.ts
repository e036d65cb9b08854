/**
 * Loads the Worker once in each runtime. The tests and the objects share its modules, so a test can spy on them.
 * This file only saves time. It uses internals of Vitest and its plugin, so an upgrade of either may need a change here.
 */
import { env } from "cloudflare:workers";
import { inject } from "vitest";

/** What this file uses of Vitest's module runner. */
interface ModuleRunner {
  import(id: string, options?: unknown): Promise<unknown>;
  readonly evaluator: { runExternalModule(id: string): Promise<unknown> };
  readonly evaluatedModules: { ensureModule(id: string, url: string): object };
  /** Setup files run before each test file, but the runner stays. */
  importsWorkerOnce?: true;
}

// The plugin uses the same global.
const { moduleRunner } = Reflect.get(globalThis, "__vitest_mocker__") as { readonly moduleRunner: ModuleRunner };

/** Lets the runtime load the file of `product-bundle.ts`, and marks each of its modules as loaded. */
async function loadBundle(file: string): Promise<void> {
  const bundle = (await moduleRunner.evaluator.runExternalModule(file)) as { readonly default: Record<string, object> };
  for (const [path, exports] of Object.entries(bundle.default)) {
    const url = `/${path}`;
    const loaded = { meta: { id: url, url }, exports, promise: Promise.resolve(exports), evaluated: true };
    Object.assign(moduleRunner.evaluatedModules.ensureModule(url, url), loaded);
  }
}

/**
 * The plugin imports the Worker again for every request and every call of an object. It sends each import to the object
 * that runs the tests, which asks Vitest's main process for the path. This function removes both steps. They are needless,
 * because the Worker is loaded and has no dynamic imports.
 */
async function reuseWorker(worker: object): Promise<void> {
  const load = moduleRunner.import.bind(moduleRunner);
  moduleRunner.import = async (id, options) => (id.endsWith("/workers/gateway.ts") ? worker : load(id, options));

  const plugin = (await moduleRunner.evaluator.runExternalModule("cloudflare:test-internal")) as {
    maybeHandleRunRequest(request: RequestInit): Promise<Response>;
  };
  const runsAtOnce = { fetch: async (_: string, request: RequestInit) => plugin.maybeHandleRunRequest(request) };
  Object.assign(Reflect.get(env, "__VITEST_POOL_WORKERS_RUNNER_OBJECT") as object, { get: () => runsAtOnce });
}

if (moduleRunner.importsWorkerOnce === undefined) {
  moduleRunner.importsWorkerOnce = true;
  const bundle = inject("productBundle");
  if (bundle !== null) await loadBundle(bundle);
  await reuseWorker(await import("../../workers/gateway.ts"));
}
