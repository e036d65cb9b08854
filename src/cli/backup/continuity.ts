/**
 * Checks that a new backup continues the backups in its directory (SPEC Y28). It does not if Synod has lost its data, or
 * if two deployments share the directory. The operator must hear of both before a restore has to choose.
 */
import { existsSync } from "node:fs";
import type { Archive } from "../../backup/archive.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import { quoted } from "../quoted.ts";
import type { Backup } from "./choose.ts";
import { isDeleted, marksInArchives } from "./deleted.ts";
import { hasData } from "./recovery/history.ts";
import { collectSources } from "./recovery/sources.ts";
import { describeHistory, findRivals } from "./rivals.ts";
import type { BackupSession } from "./session.ts";
import { isNamespace } from "../../support/names/namespace.ts";

export class Continuity {
  readonly #directory: string;
  readonly #archive: Archive;
  /** The lines of the message, one for each history that the deployment does not continue. */
  readonly #breaks: string[] = [];

  constructor(directory: string, archive: Archive) {
    this.#directory = directory;
    this.#archive = archive;
  }

  async compare(written: Backup): Promise<void> {
    const { rivals, backups } = await findRivals(written);
    for (const rival of rivals) this.#breaks.push(describeHistory(rival, backups, "another history"));
  }

  /** For a namespace without data. */
  async compareEmpty(namespace: string): Promise<void> {
    const { backups } = await collectSources({ note: () => undefined }, [this.#archive], namespace, []);
    const last = backups.find(hasData);
    if (last !== undefined) this.#breaks.push(describeHistory(last, backups, "the namespace is empty here"));
  }

  /** The namespaces that have backups and no mark of a deletion, but are not in the deployment's list. */
  async unlisted(listed: readonly string[]): Promise<readonly string[]> {
    if (!existsSync(this.#directory)) return [];
    const saved = await this.#archive.namespaces();
    const others = saved.filter((name) => name !== systemNamespace && isNamespace(name) && !listed.includes(name));
    if (others.length === 0) return [];
    const marks = await marksInArchives([this.#archive]);
    const names: string[] = [];
    for (const name of others) if (!(await isDeleted([this.#archive], marks, name))) names.push(name);
    return names;
  }

  get isBroken(): boolean {
    return this.#breaks.length > 0;
  }

  report(session: BackupSession): void {
    if (!this.isBroken) return;
    const directory = quoted(this.#directory);
    const lines = [
      `${session.url} does not continue these backups in ${directory}:`,
      ...this.#breaks.map((line) => `    ${line}`),
      "- If it is another deployment, or starts afresh on purpose, give it a new directory, and move the backups of this run there.",
      `- Only if it has lost that data, begin with: synod restore ${directory}`,
      `- To keep this directory, move the backups of other histories out of it. ` +
        `This shows the history of each: synod backup list ${directory} --json`,
    ];
    session.fail(lines.join("\n"));
  }
}
