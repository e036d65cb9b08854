/** The operator's machine. It runs the real commands of `synod`, one at a time, and can kill them at any step. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { backup } from "../../../src/cli/backup/backup.ts";
import { recover } from "../../../src/cli/backup/recover.ts";
import { invoke } from "../../../src/cli/command.ts";
import { CommandError } from "../../../src/program/errors.ts";
import type { Cluster } from "../cluster.ts";
import { ClientProcess } from "../library/client-process.ts";
import { useVirtualGlobals } from "../library/globals.ts";
import { Link, type LinkConditions } from "../library/link.ts";
import { RandomStream } from "../../support/random-stream.ts";
import { useSystemCalls } from "./system-calls.ts";

const commands = { backup, recover };

export type CommandLine = readonly [keyof typeof commands, ...string[]];

/** A request, as its method and path, or `file` for a change of a file. @returns true to kill the command before it. */
export type Killer = (step: string) => boolean;

interface Running {
  readonly process: ClientProcess;
  readonly link: Link;
  readonly kills: Killer;
}

export class Operator {
  /** The directory of the backups. */
  readonly directory = mkdtempSync(join(tmpdir(), "synod-sim-"));
  readonly conditions: LinkConditions = {
    faults: [
      "request-lost",
      "request-refused",
      "response-lost",
      "response-reset",
      "response-doubled",
      "request-interrupted",
    ],
    chance: 0,
    lasting: 0,
    doubled: [],
  };
  /** All that the last command has printed. */
  output = "";
  readonly #cluster: Cluster;
  readonly #rng: RandomStream;
  readonly #restorers: readonly (() => void)[];
  #running: Running | null = null;

  constructor(cluster: Cluster, seed: number) {
    const { world } = cluster;
    this.#cluster = cluster;
    this.#rng = new RandomStream(seed + 2 ** 29);
    const terminal = {
      fetch: async (url: string, init: RequestInit): Promise<Response> =>
        this.#step(`${init.method ?? "GET"} ${new URL(url).pathname}`)?.fetch(url, init) ??
        new Promise(() => undefined),
      print: (text: string): void => {
        this.output += text;
        world.show(() => `operator: ${text.trimEnd()}`);
      },
      beforeWrite: () => void this.#step("file"),
    };
    this.#restorers = [useVirtualGlobals((error) => world.fail(error)), useSystemCalls(terminal)];
  }

  /** @returns null if the command is dead. */
  #step(step: string): Link | null {
    if (this.#running?.kills(step) === true) this.#running.process.die();
    return this.#running?.process.isAlive === true ? this.#running.link : null;
  }

  /** @returns the exit code, or null if the command was killed. */
  async run([name, ...args]: CommandLine, kills: Killer = () => false): Promise<number | null> {
    const { world } = this.#cluster;
    const process = new ClientProcess(world, "operator", this.#rng);
    this.#running = { process, link: new Link(this.#cluster, process, this.conditions, this.#rng), kills };
    this.output = "";
    world.count(`command-${name}`, args.slice(1).join(" "));
    const ended = new Promise<number | null>((resolve, reject) => {
      process.onDeath.add(() => resolve(null));
      const fail = (error: unknown): number => {
        if (!(error instanceof CommandError)) throw error;
        this.output += error.message;
        return error.exitCode;
      };
      process.enter(
        () =>
          void invoke(commands[name], [...args, "--url", "http://synod"])
            .catch(fail)
            .then(resolve, reject),
      );
    });
    const code = await ended;
    process.die();
    world.count(code === null ? `${name}-killed` : code === 0 ? `${name}-succeeded` : `${name}-failed`);
    return code;
  }

  /** Restores the globals, and deletes the directory. */
  end(): void {
    for (const restoreGlobals of this.#restorers.toReversed()) restoreGlobals();
    rmSync(this.directory, { recursive: true, force: true });
  }
}
