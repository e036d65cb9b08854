/** A disk zeroes single pages of a region's files. The errors are those of the real runtime, between real processes. */
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { StatusJson } from "../../../src/client/json-types.ts";
import { startCluster } from "../../../src/launcher/cluster.ts";
import { NodeSql } from "../../support/node-sql.ts";
import { ask, put, urlOf } from "../../support/processes/gateway.ts";
import { replaceAcceptors } from "../../support/processes/regions.ts";

/** Zeroes each page that has this text, in the files of one kind of object. @returns the number of those pages. */
function zeroPages(directory: string, kind: "acceptor" | "replica", text: string): number {
  let pages = 0;
  for (const file of globSync(join(directory, `*${kind}`, "*.sqlite"))) {
    const sql = new NodeSql(file);
    const pageBytes = Number(sql.all("PRAGMA page_size")[0]?.["page_size"]);
    sql.all("PRAGMA wal_checkpoint(TRUNCATE)");
    sql.close();

    const bytes = readFileSync(file);
    for (let at = 0; (at = bytes.indexOf(text, at)) >= 0; pages += 1) {
      const start = at - (at % pageBytes);
      bytes.fill(0, start, start + pageBytes);
    }
    writeFileSync(file, bytes);
  }
  return pages;
}

it("[D7] the monitor reports a damaged page of an acceptor and of a replica, until the advised repair", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "synod-damage-"));
  const cluster = await startCluster({ dataDir, links: false });
  onTestFinished(async () => cluster.stop().then(() => rmSync(dataDir, { recursive: true })));
  const [gateway, beside] = [urlOf(cluster, "wnam"), urlOf(cluster, "weur")];
  const textAt = async (url: string): Promise<string> => (await ask(url)).text();
  const damage = async (): Promise<readonly string[]> => {
    const { warningDetails } = JSON.parse(await textAt(`${gateway}/status`)) as StatusJson;
    return warningDetails.flatMap(({ kind, region }) => (kind.startsWith("damaged-") ? [`${kind} ${region}`] : []));
  };
  const restartWithout = async (kind: "acceptor" | "replica", text: string): Promise<void> => {
    await cluster.kill("weur");
    expect(zeroPages(join(dataDir, "weur", "objects"), kind, text)).toBeGreaterThan(0);
    await cluster.restart("weur");
  };

  await put(`${beside}/kv/greeting`, "hello");
  await put(`${beside}/decisions/winner`, "alice");
  const votes = async (): Promise<string> => {
    const { cursor } = JSON.parse(await textAt(`${beside}/backup?replica=weur&votes=true`)) as { cursor: string };
    return textAt(`${beside}/backup?cursor=${encodeURIComponent(cursor)}`);
  };
  await expect.poll(votes).toContain("alice");
  await restartWithout("acceptor", "decision/winner");
  expect(await textAt(`${beside}/decisions/winner`)).toContain("alice");
  await expect.poll(damage).toEqual(["damaged-acceptor weur"]);
  expect(await textAt(`${gateway}/monitor`)).toContain("synod regions replace weur --force");
  await replaceAcceptors(gateway, ["wnam", "enam", "weur"]);
  expect(await damage()).toEqual([]);

  await restartWithout("replica", "greeting");
  expect(await textAt(`${beside}/kv/greeting`)).toBe("hello");
  await expect.poll(damage).toEqual(["damaged-file weur"]);
  expect((await ask(`${gateway}/monitor`)).status).toBe(503);
  await cluster.wipe("weur");
  await expect.poll(damage).toEqual([]);
});
