/**
 * For Node's `--import`. When the program succeeds, prints the URL of each file that it has loaded on a line of
 * standard error. `api-document.ts` learns from those lines which files of packages the document depends on.
 */
import { registerHooks } from "node:module";

const loaded = new Set<string>();

registerHooks({
  load(url, context, next) {
    if (url.startsWith("file:")) loaded.add(url);
    return next(url, context);
  },
});

process.once("beforeExit", () => console.error([...loaded].join("\n")));
