/**
 * Imports the Worker once in each runtime. Vitest's plugin imports it again for every request and every call of an
 * object, and each import asks Vitest's main process for the path.
 */

interface ModuleRunner {
  import(id: string, options?: unknown): Promise<unknown>;
  /** Setup files run before each test file, but the runner stays. */
  importsWorkerOnce?: true;
}

// The plugin uses the same global.
const { moduleRunner } = Reflect.get(globalThis, "__vitest_mocker__") as { readonly moduleRunner: ModuleRunner };

if (moduleRunner.importsWorkerOnce === undefined) {
  const load = moduleRunner.import.bind(moduleRunner);
  let worker: unknown;
  moduleRunner.importsWorkerOnce = true;
  moduleRunner.import = async (id, options) =>
    id.endsWith("/workers/gateway.ts") ? (worker ??= await load(id, options)) : load(id, options);
}
