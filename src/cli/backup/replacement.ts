/**
 * What `synod restore --replace` does before it drops a namespace's data: it compares histories, and saves that data
 * (SPEC Y24). Scripts rely on the command, so this file asks nothing, and prints only to standard error.
 */
import { writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { SynodError } from "../../client/index.ts";
import { CommandError } from "../../program/errors.ts";
import { limits } from "../../support/limits.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import { showProgress } from "../progress.ts";
import { quoted } from "../quoted.ts";
import type { Backup } from "./choose.ts";
import { directoryArchive, replacedDirectory } from "./directory.ts";
import { readWithMajority } from "./recovery/examine.ts";
import { isSameHistory } from "./recovery/history.ts";
import { rescueDirectory } from "./recovery/sources.ts";
import { saveBackup } from "./saving.ts";
import { labelOf, type BackupSession } from "./session.ts";

export class Replacement {
  readonly #session: BackupSession;
  readonly #directory: string;
  /** Y13: with `--lost-majority`, data that could not be saved is never replaced. */
  readonly #mustSave: boolean;
  /** With `--all`, hundreds of namespaces can fail to be saved for one cause. Only the first failure waits. */
  #hasFailedToSave = false;

  constructor(session: BackupSession, { lostMajority }: { readonly lostMajority: boolean }) {
    this.#session = session;
    this.#directory = lostMajority ? rescueDirectory : replacedDirectory;
    this.#mustSave = lostMajority;
  }

  /**
   * Compares all namespaces before the first one changes, so that Ctrl-C leaves the whole deployment as it was. The
   * copies are made after the wait, so that they have the writes of that time.
   * @param backups by the namespace that each is restored into.
   */
  async warnOfOtherHistories(backups: ReadonlyMap<string, Backup>): Promise<void> {
    const session = this.#session;
    let hasWarned = false;
    for (const [target, backup] of backups) {
      if (!(await hasOtherHistory(session, target, backup))) continue;
      const cause = "It is from another deployment or namespace, or from before all regions were lost";
      const effect =
        target === systemNamespace
          ? "Its API tokens will replace those of this deployment"
          : `Its decisions will stay in ${target} for ever, even if you undo the restore`;
      const what = `${labelOf(backup.place)} is of another history than ${target} at ${session.url}`;
      session.note(`warning: ${what}. ${cause}. ${effect}`);
      hasWarned = true;
    }
    if (hasWarned) await waitForCtrlC(session, "nothing was restored");
  }

  /**
   * Each copy gets a new folder, so a second run never overwrites the copy of the first.
   * @param isRepeated whether the last restore of the namespace was from the same backup.
   */
  async savePresentData(target: string, { isRepeated }: { readonly isRepeated: boolean }): Promise<void> {
    const session = this.#session;
    const directory = this.#directory;
    const wanted = { namespace: target, replica: null, final: ["awaits-restore"] } as const;
    const copy = await saveBackup(session, directoryArchive(directory), wanted).catch(async (error: unknown) =>
      this.#goOnUnsaved(target, error),
    );
    if (copy === null) return;
    // The copy has secrets, and the working directory is often in a repository.
    await writeFile(join(directory, ".gitignore"), "*\n", { flag: "wx" }).catch(() => undefined);
    // The command names the folder and the deployment in full, so that it also works in another shell.
    const folder = quoted(resolve(directory, target, copy.place.name));
    const undo = `synod restore ${folder} --namespace ${target} --replace --url ${quoted(session.url)}`;
    session.note(`the present data of ${target} is saved. To bring it back, run:\n  ${undo}`);
    if (isRepeated)
      session.note(
        `${target} was restored from this backup before. To undo that too, take an earlier copy: synod backup list ${directory}`,
      );
  }

  /** @throws the error, if the restore must not go on. */
  async #goOnUnsaved(target: string, error: unknown): Promise<null> {
    const session = this.#session;
    session.signal.throwIfAborted();
    // After an interrupted recovery, the namespace is closed and has no data.
    if (SynodError.is(error, "awaits-restore")) return null;
    if (this.#mustSave || isOutage(error) || !(error instanceof CommandError || SynodError.is(error))) throw error;
    const cause = SynodError.is(error, "forbidden")
      ? "saving it, and comparing its history with the backup's, needs the permission operator:backup"
      : error.message;
    session.note(`warning: the present data of ${target} cannot be saved, so this restore cannot be undone: ${cause}`);
    if (!this.#hasFailedToSave) await waitForCtrlC(session, `${target} was not restored`);
    this.#hasFailedToSave = true;
    return null;
  }
}

/** An outage fails the restore too. If it ended just now, going on would drop data that a second run can save. */
function isOutage(error: unknown): boolean {
  // After a rollback, a gateway may not understand the present rows. It can still replace them.
  if (!SynodError.is(error) || error.code === "unknown-semantics") return false;
  return error.status === 503 || error.code === "network" || error.code === "deadline";
}

/** @returns false if the namespace is unused, or cannot be read. A later step reports why it cannot be read. */
async function hasOtherHistory(session: BackupSession, target: string, { manifest }: Backup): Promise<boolean> {
  showProgress(`examining ${target}`);
  const page = await readWithMajority(session, target).catch((error: unknown) => {
    if (SynodError.is(error) && error.code !== "network") return null;
    throw error;
  });
  if (page === null || page === "closed") return false;
  const { history, slot, revision, time } = page;
  const isUnused = history === undefined && slot === 0;
  return !isUnused && !isSameHistory({ history, revision, time, replica: null }, manifest);
}

/** Gives a person time to read a warning. @param ifStopped what the command says after Ctrl-C. */
async function waitForCtrlC(session: BackupSession, ifStopped: string): Promise<void> {
  if (!process.stderr.isTTY) return;
  const { warningMs } = limits.backup;
  session.note(`the restore goes on in ${warningMs / 1000} s. Press Ctrl-C to stop it`);
  await pause(warningMs, undefined, { signal: session.signal }).catch(() => session.note(ifStopped));
  session.signal.throwIfAborted();
}
