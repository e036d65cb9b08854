/** The module `synod/testing/worker`. Its types for users are in `scripts/package/testing-worker.d.ts`. */
// Only Cloudflare's plugin for Vitest has this module, so no other Worker can start with this file.
import { abortAllDurableObjects } from "cloudflare:test";
import { reset as resetObjects, takeOver } from "./objects.ts";

takeOver();

export { advance } from "./advance.ts";

/** The plugin would print an exception for each object that ends itself. */
export const reset = async (): Promise<void> => resetObjects(abortAllDurableObjects);
