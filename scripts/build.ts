/**
 * Builds the package: the client, the Worker's module and the command line, each into one file of `dist`, because Node
 * does not run TypeScript inside `node_modules`, where an installed package is. npm runs this after `npm ci` and before
 * packing (`prepare`). It also gives the clone the command `synod`.
 *
 *   node scripts/build.ts [file]     with a file: only the command line, into that file
 */
import { resolve } from "node:path";
import { buildPackage } from "./package/build.ts";
import { bundleCommand } from "./package/bundles.ts";
import { linkCommand } from "./package/link-command.ts";

const [file] = process.argv.slice(2);
if (file === undefined) {
  const root = resolve(import.meta.dirname, "..");
  await buildPackage(resolve(root, "dist"));
  linkCommand(root);
} else {
  await bundleCommand(resolve(file));
}
