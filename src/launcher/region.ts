/** The process of one region in a cluster. It can be killed, and restarted on the same port with the same data. */
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pauseAfter } from "../support/timing/back-off.ts";
import { AddressInUse } from "./errors.ts";
import type { Keeper } from "./keeper-client.ts";
import { findPort } from "./ports.ts";
import { RuntimeProcess } from "./process.ts";
import { untilAnswering } from "./ready.ts";

export interface RegionOptions {
  readonly region: string;
  readonly storageDirectory: string;
  readonly keeper: Keeper;
  /** The port of the region's HTTP API. 0: a free port is chosen. */
  readonly port: number;
  /** The path of the socket at which the other regions reach this region. */
  readonly socketPath: string;
  /** Writes the configuration for a port. @returns the path of the file. */
  readonly configure: (port: number) => string;
  readonly log: (line: string) => void;
  /** Absent: a process that ended by itself is not restarted. */
  readonly restartPolicy?: RestartPolicy | undefined;
}

/** Restarts a region whose process ended by itself, and reports it. */
export interface RestartPolicy {
  readonly ended: (region: Region, how: string, startsAgainInMs: number) => void;
  readonly started: (region: Region) => void;
}

/** The pause before a restart doubles with each failure. It is reset once a process has run for `stableMs`. */
const firstPauseMs = 500;
const longestPauseMs = 30_000;
const stableMs = 60_000;

/** How often another port is tried if a chosen one is in use. */
const portAttempts = 5;

export class Region {
  readonly #options: RegionOptions;
  #port: number;
  #runtime: RuntimeProcess | undefined;
  /** True if the process was killed on purpose. It is then not restarted automatically. */
  #isKilled = false;
  #failures = 0;
  #restartTimer: ReturnType<typeof setTimeout> | null = null;
  /** The last queued operation. Starts, kills and stops run one after the other. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(options: RegionOptions) {
    this.#options = options;
    this.#port = options.port;
  }

  get name(): string {
    return this.#options.region;
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  get socketPath(): string {
    return this.#options.socketPath;
  }

  /** The id of the current process, or of the last one. */
  get pid(): number {
    return this.#runtime?.pid ?? 0;
  }

  /** Starts the region for the first time, and chooses the port if necessary. */
  async start(): Promise<void> {
    return this.#inOrder(async () => {
      for (let attempt = 1; ; attempt += 1) {
        if (this.#options.port === 0) this.#port = await findPort();
        try {
          await this.#launch();
          return;
        } catch (error) {
          // Only a port from `findPort` is replaced: another process may have taken it since the search.
          const wasFound = this.#options.port === 0 && error instanceof AddressInUse;
          if (!wasFound || attempt === portAttempts) throw error;
        }
      }
    });
  }

  /** Restarts the region on the same port. Kills a running process first. */
  async restart(): Promise<void> {
    return this.#inOrder(async () => {
      await this.#kill();
      await this.#launch();
    });
  }

  /** Kills the process, deletes all objects of the region, and starts it again. */
  async wipe(): Promise<void> {
    return this.#inOrder(async () => {
      await this.#kill();
      // Deletes only the content, because the directory itself may be a mount point.
      const { storageDirectory } = this.#options;
      for (const name of readdirSync(storageDirectory)) rmSync(join(storageDirectory, name), { recursive: true });
      await this.#launch();
    });
  }

  /** Sends a signal. With SIGKILL it resolves after the process has ended. */
  async signal(name: NodeJS.Signals): Promise<void> {
    return this.#inOrder(async () => {
      if (name === "SIGKILL") await this.#kill();
      else this.#runtime?.signal(name);
    });
  }

  async stop(): Promise<void> {
    return this.#inOrder(async () => {
      const runtime = this.#runtime;
      this.#runtime = undefined;
      if (this.#restartTimer !== null) clearTimeout(this.#restartTimer);
      await runtime?.stop();
    });
  }

  async #launch(): Promise<void> {
    const { region, socketPath, storageDirectory, keeper, configure, log } = this.#options;
    const configFile = configure(this.#port);
    // A killed process leaves its socket file behind.
    rmSync(socketPath, { force: true });
    const runtime = await RuntimeProcess.start({
      configFile,
      storageDirectory,
      sockets: ["gateway", "door"],
      keeper,
      log,
    })
      .catch((error: unknown) => {
        if (!(error instanceof AddressInUse)) throw error;
        throw new AddressInUse(`port ${this.#port} of region ${region} is already in use`);
      })
      // The file is deleted: it contains the root token, which must not get into a copy of the data directory.
      .finally(() => rmSync(configFile, { force: true }));
    this.#runtime = runtime;
    this.#isKilled = false;
    const startedAt = performance.now();
    void runtime.ended.then((end) => {
      // Ignores the end of a process that was stopped or replaced on purpose.
      if (this.#runtime !== runtime) return;
      log(`the runtime ${end}`);
      if (performance.now() - startedAt > stableMs) this.#failures = 0;
      if (!this.#isKilled) this.#restartSoon(end);
    });
    await untilAnswering(this.url, runtime);
  }

  #restartSoon(end: string): void {
    const { restartPolicy, log } = this.#options;
    if (restartPolicy === undefined || this.#restartTimer !== null) return;
    const pauseMs = pauseAfter(this.#failures, firstPauseMs, longestPauseMs);
    this.#failures += 1;
    restartPolicy.ended(this, end, pauseMs);
    this.#restartTimer = setTimeout(() => {
      this.#restartTimer = null;
      void this.#inOrder(async () => {
        // No restart if the region was stopped, killed or started in the meantime.
        if (this.#runtime === undefined || this.#runtime.alive || this.#isKilled) return;
        await this.#launch();
        restartPolicy.started(this);
      }).catch((error: unknown) => {
        const [reason = ""] = String((error as Error).message).split("\n");
        log(`cannot be started again: ${reason}`);
        this.#restartSoon(reason);
      });
    }, pauseMs);
  }

  async #kill(): Promise<void> {
    const runtime = this.#runtime;
    this.#isKilled = true;
    if (runtime === undefined || !runtime.alive) return;
    runtime.signal("SIGKILL");
    await runtime.ended;
  }

  async #inOrder<Result>(work: () => Promise<Result>): Promise<Result> {
    const turn = this.#turn.then(work);
    this.#turn = turn.catch(() => undefined);
    return turn;
  }
}
