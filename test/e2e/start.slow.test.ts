/** `npm start` with killed processes, conflicts and wrong flags. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { launch, processesNaming } from "../support/processes/launched.ts";
import { startFixture } from "./support/start-fixture.ts";

function hashes(path: string): Readonly<Record<string, string>> {
  const files = readdirSync(path, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return Object.fromEntries(
    files.map((entry) => {
      const file = join(entry.parentPath, entry.name);
      return [file, createHash("sha256").update(readFileSync(file)).digest("hex")];
    }),
  );
}

describe("npm start", () => {
  it("lets no browser answer a decision by itself, whose data may have been deleted since", async () => {
    const { data, up } = startFixture();
    const first = await up();
    const path = `${first.url}/decisions/colour`;
    await fetch(path, { method: "PUT", body: "blue" });
    const kept = await fetch(path);
    // A browser may cache the answer, but must revalidate it.
    expect(kept.headers.get("cache-control")).toBe("no-cache");
    const asked = { headers: { "if-none-match": kept.headers.get("etag") ?? "" } };
    expect((await fetch(path, asked)).status).toBe(304);
    first.process.kill("SIGINT");
    await first.exit;
    rmSync(data, { recursive: true });

    const second = await up();
    expect((await fetch(`${second.url}/decisions/colour`, asked)).status).toBe(404);
    await fetch(`${second.url}/decisions/colour`, { method: "PUT", body: "red" });
    expect(await (await fetch(`${second.url}/decisions/colour`, asked)).json()).toMatchObject({ value: "red" });
    second.process.kill("SIGINT");
    expect(await second.exit).toBe(0);
  });

  it("takes its runtime with it when it is killed", async () => {
    const { directory, up } = startFixture();
    const synod = await up();
    expect(processesNaming(directory).length).toBeGreaterThan(1);
    synod.process.kill("SIGKILL");
    await expect.poll(() => processesNaming(directory)).toEqual([]);
  });

  it("says so when the runtime ends by itself", async () => {
    const { directory, up } = startFixture();
    const synod = await up();
    const runtime = processesNaming(directory).find(({ command }) => command.includes("workerd serve"));
    process.kill(runtime?.pid ?? 0, "SIGKILL");
    expect(await synod.exit).toBe(1);
    expect(synod.stderr()).toContain("ended by SIGKILL unexpectedly");
  });

  it("does not go on without the lock on its data", async () => {
    const { directory, up } = startFixture();
    const synod = await up();
    const keeper = processesNaming(directory).find(({ command }) => command.includes("keeper.ts"));
    process.kill(keeper?.pid ?? 0, "SIGKILL");
    expect(await synod.exit).toBe(1);
    expect(processesNaming(directory)).toEqual([]);
  });

  it("refuses a second Synod on the same data", async () => {
    const { data, up } = startFixture();
    await up();
    const second = launch("start", "--port", "0", "--data", data);
    expect(await second.exit).toBe(1);
    expect(second.stderr()).toBe(`synod: another Synod is running on ${data}. For a second one, add --data DIR\n`);
  });

  it("refuses existing data with other regions, and leaves the data untouched", async () => {
    const { data, up } = startFixture();
    const first = await up();
    await fetch(`${first.url}/kv/greeting`, { method: "PUT", body: "hello" });
    first.process.kill("SIGINT");
    await first.exit;
    const before = hashes(data);
    const other = launch("start", "--port", "0", "--data", data, "--regions", "wnam,enam,apac");
    expect(await other.exit).toBe(1);
    expect(other.stderr()).toBe(
      `synod: ${data} holds a cluster of the regions wnam,enam,weur; it cannot be started with wnam,enam,apac\n`,
    );
    expect(hashes(data)).toEqual(before);
  });

  it("says in one line what cannot be written on a full disk", async ({ skip }) => {
    skip(!existsSync("/dev/full"));
    const { data, up } = startFixture();
    const first = await up();
    first.process.kill("SIGINT");
    await first.exit;
    const written = join(data, "runtime", "gateway.js.new");
    symlinkSync("/dev/full", written);
    const synod = launch("start", "--port", "0", "--data", data);
    expect(await synod.exit).toBe(1);
    expect(synod.stderr()).toBe(
      `synod: ${join(data, "runtime", "gateway.js")} cannot be written: no space left on device\n`,
    );
  });

  it("refuses a port that is taken", async () => {
    const { data } = startFixture();
    const server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const synod = launch("start", "--port", String(port), "--data", data);
    expect(await synod.exit).toBe(1);
    expect(synod.stderr()).toBe(`synod: 127.0.0.1:${port} is already in use; choose another --port\n`);
    server.close();
  });

  it.each([
    [["--port", "x"], '--port must be a port from 0 to 65535, not "x"'],
    [["--port", "65536"], "--port must be a port"],
    [["--regions", "wnam,enam,mars"], 'unknown region "mars"'],
    [["--regions", "wnam,enam"], "3 or 5 regions, not 2"],
    [["--regions", "wnam,enam,wnam"], 'region "wnam" is named twice'],
    [["--host", "example"], "--host must be an IP address"],
    [["--data", ""], "--data must not be empty"],
    [["--data"], "--data"],
    [["--colour", "red"], "Unknown option '--colour'"],
    [["stray"], "Unexpected argument 'stray'"],
  ])("refuses %j before anything is made", async (flags, complaint) => {
    const { directory, data } = startFixture();
    const synod = launch("start", ...(flags.includes("--data") ? [] : ["--data", data]), ...flags);
    expect(await synod.exit).toBe(2);
    expect(synod.stderr()).toContain(complaint);
    expect(synod.stderr().trimEnd().split("\n")).toHaveLength(1);
    expect(readdirSync(directory)).toEqual([]);
  });
});
