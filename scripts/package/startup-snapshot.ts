/**
 * Checks that workerd can start a Worker from a startup snapshot, which is a copy of the heap after the Worker's load.
 * A Worker does not qualify if its top level uses WebAssembly, or leaves a suspended function or a native object such
 * as a stream. workerd then logs the reason, and loads the Worker as usual, so no other test would notice.
 */
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runtimeBinary } from "../../src/launcher/programs.ts";

export interface BundledWorker {
  /** The file of the Worker's only module. */
  readonly bundle: string;
  readonly date: string;
  readonly flags: readonly string[];
}

const success = "The Worker has started from a snapshot.";

/** Keeps all exports of the Worker alive, and asks the runtime how it has started. */
const probe = `import * as worker from "./worker.js";
export * from "./worker.js";
export default {
  async test() {
    const { default: runtime } = await import("workerd:unsafe");
    if (runtime.startedFromStartupSnapshot() && worker.default) console.log("${success}");
  },
};`;

const configOf = ({ date, flags }: BundledWorker): string => `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  autogates = ["workerd-autogate-startup-snapshot"],
  services = [
    (name = "internet", network = (allow = [])),
    (name = "main", worker = (
      modules = [(name = "probe.js", esModule = embed "probe.js"), (name = "worker.js", esModule = embed "worker.js")],
      compatibilityDate = "${date}",
      compatibilityFlags = ${JSON.stringify([...flags, "unsafe_module"])},
    )),
  ],
);`;

/** @returns what workerd has printed if the Worker does not qualify, and otherwise null. */
export function snapshotFault(worker: BundledWorker): string | null {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "synod-snapshot-"));
  const directory = temporary.path;
  cpSync(worker.bundle, join(directory, "worker.js"));
  writeFileSync(join(directory, "probe.js"), probe);
  writeFileSync(join(directory, "config.capnp"), configOf(worker));
  const args = ["test", "--experimental", "--verbose", "config.capnp", "main:default"];
  const { status, stdout, stderr, error } = spawnSync(runtimeBinary(), args, { cwd: directory, encoding: "utf8" });
  if (error !== undefined) throw error;
  const printed = stdout + stderr;
  return status === 0 && printed.includes(success) ? null : printed;
}
