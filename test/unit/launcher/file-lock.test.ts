/** The abstract sockets of a lock. Their names are fixed, because Node 20, Bun and earlier releases must find them. */
import { once } from "node:events";
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { Keeper } from "../../../src/launcher/keeper-client.ts";

const [nodeNameBytes, bunNameBytes] = [108, 107];

function newLockFile(): string {
  const directory = mkdtempSync(join(tmpdir(), "synod-lock-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "lock"), "");
  return join(directory, "lock");
}

async function listen(file: string, nameBytes: number): Promise<Server> {
  const { dev, ino } = statSync(file, { bigint: true });
  const server = createServer().listen(`\0synod-${dev}-${ino}`.padEnd(nameBytes, "-"));
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return server;
}

describe.runIf(process.platform === "linux")("on Linux", () => {
  it("a keeper holds the socket that Node 20 takes", async () => {
    const file = newLockFile();
    const keeper = await Keeper.lock(file, "data");
    onTestFinished(async () => keeper.release());
    await expect(listen(file, nodeNameBytes)).rejects.toThrow("EADDRINUSE");
  });

  it("a keeper gets no lock while the socket of Bun exists", async () => {
    const file = newLockFile();
    const bun = await listen(file, bunNameBytes);
    await expect(Keeper.lock(file, "data")).rejects.toThrow(/another Synod is running on data.*--data DIR/);
    bun.close();
    await (await Keeper.lock(file, "data")).release();
  });
});
