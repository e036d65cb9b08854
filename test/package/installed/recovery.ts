/** The emergency: two of three regions lose their storage, and a decision must keep its value. */
import { createHash, createHmac } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { withServer, type Shell } from "./installation.ts";

/** workerd's `idFromName`. The id is the name of the object's database. */
function idOf(uniqueKey: string, name: string): string {
  const key = createHash("sha256").update(uniqueKey).digest();
  const half = (data: string | Buffer): Buffer => createHmac("sha256", key).update(data).digest().subarray(0, 16);
  return Buffer.concat([half(name), half(half(name))]).toString("hex");
}

/** Deletes the acceptors and replicas of a region. `synod start` keeps all regions in the same folders. */
function wipe(data: string, region: string): void {
  for (const uniqueKey of ["synod-acceptor", "synod-replica"]) {
    for (const namespace of ["default", "_system"]) {
      const file = join(data, "objects", uniqueKey, `${idOf(uniqueKey, `${namespace}/${region}`)}.sqlite`);
      for (const ending of ["", "-wal", "-shm"]) rmSync(`${file}${ending}`, { force: true });
    }
  }
}

export async function recovery(project: Shell): Promise<void> {
  await withServer(project, "--data drill", async (shell) => {
    await shell.run("synod decide colour blue", /^blue$/);
    await shell.run("synod kv put greeting hello");
    await shell.run("synod backup drill-backups --all");
  });
  for (const region of ["wnam", "enam"]) wipe(join(project.directory, "drill"), region);
  await withServer(project, "--data drill", async (shell) => {
    await shell.run("synod regions --namespace default", /the majority is lost/);
    await shell.run("synod recover drill-backups --yes");
    await shell.run("synod decide colour", /^blue$/);
    await shell.run("synod decide colour red", /^blue$/);
    await shell.run("synod kv get greeting", /^hello$/);
    await shell.run("synod decide size large", /^large$/);
  });
}
