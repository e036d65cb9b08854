/**
 * Replaces `src/launcher/bundle.ts` and `programs.ts` in the packed command. An installed package has prebuilt files
 * beside the command, but no sources, no esbuild and no runtime.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { log } from "../../src/program/output.ts";
import type * as bundle from "../../src/launcher/bundle.ts";
import { writeFile } from "../../src/launcher/files.ts";
import type * as programs from "../../src/launcher/programs.ts";
import { findRuntime, type Pinned } from "./find-runtime.ts";

/** Defined by `bundles.ts`. */
declare const PINNED_RUNTIME: Pinned;

const beside = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

export const gatewayEntry: string = beside("worker.js");
export const localWorker: typeof bundle.localWorker = { entry: beside("local-server.js"), imports: [gatewayEntry] };
export const keeperProgram: string = beside("keeper.js");

export const bundleWorker: typeof bundle.bundleWorker = async (entry, outfile) =>
  writeFile(outfile, readFileSync(entry));
export const compatibilityDate: typeof bundle.compatibilityDate = () => PINNED_RUNTIME.compatibilityDate;
export const runtimeBinary: typeof programs.runtimeBinary = () =>
  findRuntime(PINNED_RUNTIME, { project: process.cwd(), environment: process.env, log });
