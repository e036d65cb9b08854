/** `npm start`: what it prints, what it refuses, and that it leaves nothing behind. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { launch, processesNaming } from "../support/processes/launched.ts";
import { startFixture } from "./support/start-fixture.ts";

describe("npm start", () => {
  it("prints commands that decide, find a service, get the time and hang a region, with a token that it then demands", async () => {
    const { data, up } = startFixture();
    vi.stubEnv("SYNOD_TOKEN", "t".repeat(32));
    onTestFinished(() => void vi.unstubAllEnvs());
    const first = await up();
    const greeting = first.stdout();
    const commands = greeting.slice(greeting.indexOf("\nTry")).match(/^ .*/gm) ?? [];
    const shell = { env: { ...process.env, NO_PROXY: "*" }, encoding: "utf8", stdio: "pipe" } as const;
    const answers = execFileSync("sh", ["-c", commands.join("\n")], shell);
    expect(greeting).toContain("SYNOD_TOKEN is set");
    expect(answers).toContain('"yours":true');
    expect(answers).toContain('"instances":[{"instance":"web-1"');
    expect(answers).toContain('"t2":');
    expect(answers).toContain('{"region":"wnam","hung":true}');

    first.process.kill("SIGINT");
    await first.exit;
    vi.unstubAllEnvs();
    const second = launch("start", "--port", "0", "--data", data);
    expect([await second.exit, second.stderr()]).toEqual([2, expect.stringContaining("a root token has protected")]);
  });

  it("answers, remembers over a restart, and ends on Ctrl-C leaving no process", async () => {
    const { directory, up } = startFixture();
    const first = await up();
    expect(first.stdout()).toContain("wnam, enam, weur");
    expect(first.stdout().match(/^ {2}curl /gm)).toHaveLength(4);
    const written = await fetch(`${first.url}/kv/greeting`, { method: "PUT", body: "hello" });
    expect(written.ok).toBe(true);
    first.process.kill("SIGINT");
    expect(await first.exit).toBe(0);
    expect(processesNaming(directory)).toEqual([]);

    const second = await up();
    expect(await (await fetch(`${second.url}/kv/greeting`)).text()).toBe("hello");
    second.process.kill("SIGTERM");
    expect(await second.exit).toBe(0);
    expect(second.stderr()).toBe("");
  });

  it.each([
    ["another layout", { format: 3 }, "has format 3"],
    ["a damaged description", { format: 1 }, "is damaged"],
  ])("refuses %s", async (_, description, complaint) => {
    const { data } = startFixture();
    mkdirSync(data);
    writeFileSync(join(data, "synod.json"), JSON.stringify(description));
    const synod = launch("start", "--port", "0", "--data", data);
    expect(await synod.exit).toBe(1);
    expect(synod.stderr()).toContain(complaint);
  });

  it("refuses a directory that holds something else", async () => {
    const { directory } = startFixture();
    writeFileSync(join(directory, "letter.txt"), "dear");
    const synod = launch("start", "--port", "0", "--data", directory);
    expect(await synod.exit).toBe(1);
    expect(synod.stderr()).toContain("holds no Synod data");
    expect(readdirSync(directory)).toEqual(["letter.txt"]);
  });

  it("says in one line why a directory cannot be made", async ({ skip }) => {
    skip(!existsSync("/proc/self"));
    // Node's recursive mkdir never returns for this path.
    const synod = launch("start", "--port", "0", "--data", "/proc/synod/data");
    expect(await synod.exit).toBe(1);
    expect(synod.stderr()).toBe("synod: /proc/synod cannot be created: no such file or directory\n");
  });

  it("explains itself", async () => {
    const synod = launch("start", "--help");
    expect(await synod.exit).toBe(0);
    expect(synod.stdout()).toContain("--regions");
  });
});
