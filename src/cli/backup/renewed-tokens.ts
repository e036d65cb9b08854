/**
 * Backs up the API tokens after `synod token` has taken access away. A restore takes their newest backup, and an older
 * one would give that access back (SPEC Y10).
 */
import { systemNamespace } from "../../support/names/system-namespace.ts";
import { quoted } from "../quoted.ts";
import { newest } from "./choose.ts";
import { directoryArchive } from "./directory.ts";
import { knownDirectories } from "./known-directories.ts";
import { saveBackup } from "./saving.ts";
import { readPosition } from "./sending.ts";
import { inSession, type BackupSession } from "./session.ts";
import { examineTarget } from "./target.ts";

/**
 * A failure is only reported. The change is made, and a script that stopped here would lose its new secret.
 * @param isUrgent whether a secret has ended at once, as after a leak.
 */
export async function renewTokenBackups(flags: Parameters<typeof inSession>[0], isUrgent: boolean): Promise<void> {
  await inSession(flags, async (session) => {
    let isSaved = false;
    for (const directory of await knownDirectories()) {
      await session.attempt(`the API tokens were not backed up in ${quoted(directory)}`, async () => {
        isSaved = (await renewIn(session, directory)) || isSaved;
      });
    }
    // A script may take any further output for a failure.
    if (!isSaved && isUrgent && process.stderr.isTTY)
      session.note("a restore of an earlier backup would undo this. With the root token, run: synod backup DIR");
  });
}

/** @returns false if the directory is gone or belongs to another deployment, or if the caller lacks the root token. */
async function renewIn(session: BackupSession, directory: string): Promise<boolean> {
  const archive = directoryArchive(directory);
  const last = await newest({ note: () => undefined }, archive, systemNamespace);
  if (last === null) return false;
  const position = await readPosition(session, systemNamespace);
  const { relation } = await examineTarget(session, systemNamespace, last, position);
  if (relation !== "own" && relation !== "derived") return false;
  await saveBackup(session, archive, { namespace: systemNamespace, replica: null });
  session.note(`the API tokens are backed up again in ${quoted(directory)}, so that a restore does not undo this`);
  return true;
}
