/**
 * One process of the open-source runtime (workerd): starts it, waits until its sockets listen, and ends it.
 *
 * The launchers run workerd directly, not through Miniflare. A cluster needs a process for each region and links that
 * can be cut, which takes a configuration of its own. The bare runtime also starts and responds faster. In return there
 * are no simulated caches, no `request.cf` and no hot reload, and an upgrade of workerd can break the launchers.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { storageName } from "./config.ts";
import { AddressInUse, LauncherError } from "./errors.ts";
import type { Keeper } from "./keeper-client.ts";
import { runtimeBinary } from "./programs.ts";

/** How many characters of the runtime's output are kept, to explain an unexpected end. */
const maxPrintedCharacters = 16_384;

/**
 * The runtime prints this warning because of the V8 flags in `config.ts`. The line is dropped: the cache miss has no
 * measurable cost, and the text would mislead in an error message.
 */
const staleCacheWarning = "bootstrap compile cache failed its compatibility check";

/** How long a runtime may take to end before it is killed. */
const stopTimeoutMs = 2_000;

export interface RuntimeOptions {
  readonly configFile: string;
  readonly storageDirectory: string;
  /** The names of the sockets in the configuration. */
  readonly sockets: readonly string[];
  readonly keeper: Keeper;
  /** Called with each line that the Worker or the runtime prints. */
  readonly log: (line: string) => void;
}

export class RuntimeProcess {
  readonly pid: number;
  /** Resolves with a description of how the process ended. Never rejects. */
  readonly ended: Promise<string>;
  readonly #child: ChildProcess;
  #alive = true;
  #printed = "";
  #listens = false;
  readonly #ports = new Map<string, number>();

  static async start(options: RuntimeOptions): Promise<RuntimeProcess> {
    const runtime = new RuntimeProcess(options);
    const end = await Promise.race([runtime.#listening(options.sockets), runtime.ended]);
    if (end === undefined) {
      runtime.#listens = true;
      return runtime;
    }
    const socket = /Socket "([^"]*)".*address already in use/i.exec(runtime.#printed)?.[1];
    if (socket !== undefined) throw new AddressInUse(`the address of ${socket} is already in use`);
    throw new LauncherError(`the runtime ${end}\n${runtime.lastOutput}`);
  }

  private constructor({ configFile, storageDirectory, keeper, log }: RuntimeOptions) {
    const args = ["serve", "--control-fd=3", `--directory-path=${storageName}=${storageDirectory}`, configFile];
    this.#child = spawn(runtimeBinary(), args, {
      stdio: ["ignore", "pipe", "pipe", "pipe"],
      // The runtime gets its own process group, so that Ctrl-C reaches only the launcher.
      detached: true,
      env: {
        TZ: "UTC",
        // glibc must not register restartable sequences (rseq): the runtime's allocator needs them for its fast caches.
        GLIBC_TUNABLES: "glibc.pthread.rseq=0",
        // A file with private certificate authorities. The runtime reads it in place of the system's list.
        SSL_CERT_FILE: process.env["SSL_CERT_FILE"] || undefined,
      },
    });
    // The `error` event is ignored. A failed start shows as a missing pid, and a failed signal as a live process.
    this.#child.on("error", () => undefined);
    const pid = this.#child.pid;
    if (pid === undefined) {
      const advice =
        "on Linux, use a system with glibc, not Alpine. An installed synod can take another binary from SYNOD_WORKERD";
      throw new LauncherError(`the runtime ${this.#child.spawnfile} cannot be started: ${advice}`);
    }
    this.pid = pid;
    keeper.keep(pid);
    this.ended = new Promise((resolve) => {
      this.#child.once("close", (code, signal) => {
        this.#alive = false;
        keeper.forget(pid);
        resolve(signal === null ? `ended with exit code ${code}` : `was ended by ${signal}`);
      });
    });
    const onLine = (line: string): void => {
      if (line.includes(staleCacheWarning)) return;
      this.#printed = `${this.#printed}${line}\n`.slice(-maxPrintedCharacters);
      // Output before the sockets listen is only shown in an error message.
      if (this.#listens) log(line);
    };
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      if (stream !== null) createInterface({ input: stream }).on("line", onLine);
    }
  }

  get child(): ChildProcess {
    return this.#child;
  }

  get alive(): boolean {
    return this.#alive;
  }

  /** True if the process has failed by itself after it ran out of file descriptors. */
  get hasRunOutOfFiles(): boolean {
    const { exitCode, signalCode } = this.#child;
    const hasFailed = (exitCode ?? 0) !== 0 || signalCode === "SIGABRT";
    return hasFailed && this.#printed.includes("Too many open files");
  }

  get lastOutput(): string {
    return this.#printed.trimEnd();
  }

  port(socket: string): number {
    const port = this.#ports.get(socket);
    if (port === undefined) throw new Error(`no socket named ${socket}`);
    return port;
  }

  signal(name: NodeJS.Signals): void {
    if (this.#alive) this.#child.kill(name);
  }

  /** Sends SIGTERM, and SIGKILL if the process has not ended after a while. */
  async stop(): Promise<void> {
    this.signal("SIGTERM");
    const timer = setTimeout(() => this.signal("SIGKILL"), stopTimeoutMs);
    await this.ended;
    clearTimeout(timer);
  }

  /** Resolves when all sockets listen. The runtime reports them on descriptor 3, one JSON object in each line. */
  async #listening(sockets: readonly string[]): Promise<undefined> {
    for await (const line of createInterface({ input: this.#child.stdio[3] as Readable })) {
      const message = JSON.parse(line) as {
        readonly event: string;
        readonly socket: string;
        readonly port: number;
      };
      if (message.event === "listen") this.#ports.set(message.socket, message.port);
      if (sockets.every((socket) => this.#ports.has(socket))) return undefined;
    }
    // The descriptor was closed because the process is ending. `ended` describes how.
    await this.ended;
    return new Promise(() => undefined);
  }
}
