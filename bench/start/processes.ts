/** Starts the workerd processes of `bench/start.ts`, and reads their processor time. Only Linux reports that time exactly. */
import { execFileSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Readable } from "node:stream";
import { runtimeBinary } from "../../src/launcher/programs.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { pause } from "../../test/support/processes/gateway.ts";
import { configOf, type Ports, type ProcessName } from "./config.ts";
import type { Subject } from "./subjects.ts";

/** A process counts as idle if it computes for less than `idleMs` within `idleWindowMs`. */
const [idleMs, idleWindowMs] = [0.3, 80];
/** Timers can keep a process from ever becoming idle. */
const maxIdleWindows = 20;

/** What the processes of all subjects share. */
export interface Site {
  readonly resources: Resources;
  readonly ports: Ports;
  /** The bundle of `bench/worker/relay.ts`. */
  readonly relay: string;
}

export class Runtime {
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;

  /** Resolves when the process listens. It has then loaded all its Workers. */
  static async start(resources: Resources, config: string): Promise<Runtime> {
    const args = ["serve", "--binary", config, "--control-fd=3"];
    const child = resources.spawn(runtimeBinary(), args, ["ignore", "ignore", "pipe", "pipe"], "SIGKILL");
    const runtime = new Runtime(child);
    let log = "";
    child.stderr?.on("data", (chunk: Buffer) => (log += chunk.toString()));

    const listening = once(child.stdio[3] as Readable, "data").then(() => true);
    const listens = await Promise.race([listening, runtime.#ended.then(() => false)]);
    if (!listens) throw new Error(`workerd has ended: ${log}`);
    return runtime;
  }

  private constructor(child: ChildProcess) {
    this.#child = child;
    this.#ended = once(child, "close");
  }

  /** The processor time of all threads since the start. */
  cpuMs(): number {
    const threads = `/proc/${this.#child.pid}/task`;
    const nanosecondsOf = (id: string): number =>
      Number.parseInt(readFileSync(`${threads}/${id}/schedstat`, "utf8"), 10);
    return readdirSync(threads).reduce((sum, id) => sum + nanosecondsOf(id), 0) / 1e6;
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#ended;
  }
}

/** Waits until the work that follows a response has ended. @returns the processor time of each process. */
export async function cpuMsWhenIdle(runtimes: readonly Runtime[]): Promise<readonly number[]> {
  let latest = runtimes.map((runtime) => runtime.cpuMs());
  for (let window = 0; window < maxIdleWindows; window += 1) {
    const before = latest;
    await pause(idleWindowMs);
    latest = runtimes.map((runtime) => runtime.cpuMs());
    if (latest.every((ms, at) => ms - (before[at] ?? 0) < idleMs)) break;
  }
  return latest;
}

/** workerd keeps alarms in this file. They would wake the replicas before their first request. */
const hasNoAlarms = (path: string): boolean => !path.includes("metadata.sqlite");

/** The files of a process that holds `copies` copies of a Worker. It can be started repeatedly. */
export class Installation {
  readonly #resources: Resources;
  readonly #directory: string;
  readonly #copies: number;

  /** Encodes the configuration beforehand, so that parsing its text does not count as loading. */
  constructor({ resources, ports, relay }: Site, subject: Subject, name: ProcessName, copies: number) {
    this.#resources = resources;
    this.#directory = mkdtempSync(join(resources.directory, `${name}-`));
    this.#copies = copies;

    const usedPorts = { ...ports, gateways: ports.gateways.slice(0, copies) };
    const text = join(this.#directory, "config.capnp");
    cpSync(subject.bundle, join(this.#directory, "index.js"));
    cpSync(relay, join(this.#directory, "relay.js"));
    writeFileSync(text, configOf(subject, name, usedPorts, join(this.#directory, "data")));
    const encoded = execFileSync(runtimeBinary(), ["compile", "--config-only", text], { maxBuffer: Infinity });
    writeFileSync(join(this.#directory, "config.bin"), encoded);
  }

  /** @param source each copy begins with the data of its first copy. Without it, the copies have no data. */
  async start(source?: Installation): Promise<Runtime> {
    for (let copy = 0; copy < this.#copies; copy += 1) {
      const data = this.#dataOf(copy);
      rmSync(data, { recursive: true, force: true });
      if (source === undefined) mkdirSync(data, { recursive: true });
      else cpSync(source.#dataOf(0), data, { recursive: true, filter: hasNoAlarms });
    }
    return Runtime.start(this.#resources, join(this.#directory, "config.bin"));
  }

  #dataOf(copy: number): string {
    return join(this.#directory, "data", String(copy));
  }
}
