/** Collects the warnings of each workerd that this process starts, directly or through other processes. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isHarmless } from "./harmless.ts";

const tap = join(import.meta.dirname, "tap.cjs");

/** The part of `NODE_OPTIONS` by which a child process reports the warnings of its own children. */
export const tapOption = `--require ${JSON.stringify(tap)}`;

export class RuntimeWarnings {
  readonly #file = join(mkdtempSync(join(tmpdir(), "synod-warnings-")), "lines");
  #taken = 0;

  constructor() {
    writeFileSync(this.#file, "");
    process.env["RUNTIME_WARNINGS"] = this.#file;
    const options = process.env["NODE_OPTIONS"] ?? "";
    if (!options.includes(tap)) process.env["NODE_OPTIONS"] = `${options} ${tapOption}`.trim();
    createRequire(import.meta.url)(tap);
  }

  /**
   * @param source the path of the test file or script.
   * @returns a message that lists the harmful warnings since the last call, or null.
   */
  take(source: string): string | null {
    const lines = readFileSync(this.#file, "utf8").split("\n").slice(this.#taken, -1);
    this.#taken += lines.length;
    const found = new Set(lines.filter((line) => !isHarmless(line, source)));
    if (found.size === 0) return null;
    const advice = "Mend the cause, or give the reason why it is harmless in test/support/runtime-warnings/harmless.ts";
    return `workerd has warned, or an object has restarted itself:\n${[...found].slice(0, 10).join("\n")}\n${advice}`;
  }

  close(): void {
    rmSync(join(this.#file, ".."), { recursive: true, force: true });
  }
}
