/** Takes a backup with the command of a release, and restores it with the command of a later version. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { unpack } from "./archive.ts";
import type { Client } from "./client.ts";
import { listIn, textIn, type Json } from "./json.ts";
import type { Running } from "./opened.ts";

async function inDirectory<Result>(use: (directory: string) => Promise<Result>): Promise<Result> {
  const directory = mkdtempSync(join(tmpdir(), "synod-backup-"));
  try {
    return await use(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** @returns the files of the backups, by default of all namespaces and of the API tokens. */
export const takeBackup = async ({ synod }: Running, flags: readonly string[] = ["--all"]): Promise<readonly Json[]> =>
  inDirectory(async (directory) => {
    await synod("backup", directory, ...flags);
    return readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name))
      .map((file) => ({ path: relative(directory, file), base64: readFileSync(file, "base64") }));
  });

/** @throws if a command fails. */
export const restoreBackup = async ({ synod }: Running, files: readonly Json[]): Promise<void> =>
  inDirectory(async (directory) => {
    const decoded = files.map((file) => ({
      path: textIn(file, "path"),
      bytes: Buffer.from(textIn(file, "base64"), "base64"),
    }));
    unpack({ files: decoded }, directory);
    await synod("backup", "verify", directory);
    await synod("restore", directory, "--all", "--jobs", "run");
  });

/** Reads what `writeKinds` wrote. A restore frees locks, and keeps no history. */
export async function readRestoredKinds(client: Client): Promise<void> {
  for (const path of [
    ...["/kv?limit=1000", "/leases/7?keys=true", "/locks/deploy", "/decisions/colour", "/decisions/who"],
    ...["/services/web/web-1", "/services/web/web-2", "/services/db", "/v1/kv/held", "/v1/session/list"],
  ]) {
    await client.send(path, `GET ${path}`);
  }
  await client.send("idempotent write", "PUT /kv/paid", "10", { "idempotency-key": "stored-kv" });
  await client.send("next sequence", "PUT /kv/log", "3", { "synod-session": "writer", "synod-sequence": "3" });
}

/** Reads what `writeJobs` wrote. */
export async function readRestoredJobs(client: Client): Promise<void> {
  const get = async (path: string): Promise<Json> => (await client.send(path, `GET ${path}`)).body;
  for (const path of ["/queues/mail", "/queues/pushed", "/schedules", "/workflows/video"]) await get(path);
  for (const state of ["waiting", "running", "done", "dead", "cancelled"]) {
    const jobs = listIn(await get(`/queues/mail/jobs?state=${state}`), "jobs");
    for (const job of jobs) await get(`/jobs/${textIn(job, "id")}`);
  }
  const [run = null] = listIn(await get("/workflows/video/runs?state=running"), "runs");
  await get(`/runs/${textIn(run, "id")}/steps/encode`);
  await client.send("claim in the stored order", "POST /queues/mail/claims", { max: 2, wait: 20 });
}
