import { join } from "node:path";

/** The programs that tests start, such as Chromium, wrangler and Bun, would otherwise write into the home directory. */
export function keepFilesInCheckout(): void {
  for (const name of ["XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME", "BUN_INSTALL"])
    process.env[name] = join(import.meta.dirname, "../../.cache/home", name.toLowerCase());
}
