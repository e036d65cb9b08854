/**
 * `npm run suite -- container`: runs the manual's Dockerfile without Docker. Bubblewrap provides the namespaces and the
 * read-only root, and tini is PID 1, as with `docker run --init`. The image is this machine's `/usr` and `/etc`.
 * Needs Linux with user namespaces, and the npm registry.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { chmodSync, chownSync, copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { Readable } from "node:stream";
import { json } from "node:stream/consumers";
import manifest from "../../../package.json" with { type: "json" };
import { run, until, userEnvironment } from "../../../scripts/package/new-project.ts";
import { pack } from "../../../scripts/package/pack.ts";
import { Synod } from "../../../src/client/index.ts";
import { blocksOf } from "../../e2e/support/manual-page.ts";
import { makeScratch } from "./scratch.ts";

const dockerfile = blocksOf("docs/operating/self-hosting.md").find(({ kind }) => kind === "dockerfile")?.text ?? "";
const inRecipe = (pattern: RegExp): string =>
  pattern.exec(dockerfile)?.[1] ?? assert.fail(`no ${pattern} in the recipe`);
const command = JSON.parse(inRecipe(/^CMD (.*)/m)) as readonly string[];

const scratch = makeScratch("container");
const [app, bin, volume] = [join(scratch, "app"), join(scratch, "bin"), join(scratch, "volume")];
const token = randomBytes(32).toString("hex");
/** Root runs the container as the user `nobody`. */
const user = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : null;

async function buildImage(): Promise<void> {
  chmodSync(scratch, 0o755);
  for (const folder of [app, bin]) mkdirSync(folder);
  copyFileSync(process.execPath, join(bin, "node"));
  const { tarball } = await pack(scratch);
  assert.equal(inRecipe(/^COPY (\S+)/m), basename(tarball));
  assert.equal(inRecipe(/workerd@(\S+)/), manifest.devDependencies.workerd);
  copyFileSync(tarball, join(app, basename(tarball)));
  // Without this file, npm might install into a project above the temporary directory.
  writeFileSync(join(app, "package.json"), "{}");
  run(app, userEnvironment(scratch), "sh", "-c", inRecipe(/^RUN (npm .*)/m));
}

/** As on a new ext4 file system. */
function createVolume(): void {
  mkdirSync(volume);
  mkdirSync(join(volume, "lost+found"), { mode: 0o700 });
  if (user !== null) chownSync(volume, user.uid, user.gid);
}

/** @param extraFlags for bubblewrap. The container has no HOME. */
async function startContainer(args: readonly string[], extraFlags: readonly string[] = []) {
  const workdir = inRecipe(/^WORKDIR (.*)/m);
  const flags = [
    ["--unshare-user", "--unshare-pid", "--as-pid-1", "--die-with-parent", "--info-fd", "3"],
    ["/usr", "/etc", "/bin", "/lib", "/lib64"].flatMap((path) => ["--ro-bind-try", path, path]),
    ["--ro-bind", bin, "/opt/bin", "--ro-bind", app, workdir, "--chdir", workdir],
    ["--bind", volume, inRecipe(/^RUN install -d -o node (.*)/m)],
    ["--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp", "--remount-ro", "/"],
    extraFlags,
  ].flat();
  const env = { PATH: inRecipe(/^ENV PATH=(.*)/m).replace("$PATH", "/opt/bin:/usr/bin"), SYNOD_TOKEN: token };
  const bwrap = spawn("bwrap", [...flags, "tini", "--", ...args], {
    ...user,
    cwd: scratch,
    env,
    stdio: ["ignore", "pipe", "pipe", "pipe"],
  });
  let printed = "";
  for (const stream of [bwrap.stdout, bwrap.stderr]) stream?.on("data", (bytes: Buffer) => (printed += String(bytes)));
  const ended = once(bwrap, "close").then(([code]) => ({ code: code as number | null, printed }));
  const info = await json(bwrap.stdio[3] as Readable).catch(async () => assert.fail((await ended).printed));
  return {
    ended,
    url: async (): Promise<string> =>
      until("the start of the container", async () => {
        assert.equal(bwrap.exitCode, null, printed);
        return /"url":"(.+?)"/.exec(printed)?.[1];
      }),
    /** As `docker stop` does. */
    stop: (): boolean => process.kill((info as { readonly "child-pid": number })["child-pid"], "SIGTERM"),
  };
}

/** Runs the recipe's command on a free port, proposes the value, and stops the container. @returns the chosen value. */
async function proposeInContainer(value: string): Promise<string> {
  const container = await startContainer([...command, "--port", "0", "--json"]);
  const url = await container.url();
  assert.equal((await fetch(`${url}/decisions/winner`)).status, 401);
  const synod = new Synod(url, { token, timeout: 120 });
  const decision = await synod.decide("winner", value);
  await synod.put("proposer", value);
  synod.close();
  container.stop();
  const { code, printed } = await container.ended;
  assert.equal(code, 0, printed);
  return decision.value;
}

/** An image without workerd must fail with one line that names the cure. */
async function checkMissingRuntime(problem: string, extraFlags: readonly string[]): Promise<void> {
  // Outside of the project, the command does not find the project's workerd.
  const container = await startContainer(["env", "--chdir=/", ...command, "--port", "0"], extraFlags);
  const { code, printed } = await container.ended;
  assert.equal(code, 1, printed);
  assert.match(printed, new RegExp(`^synod: .*${problem}.*SYNOD_WORKERD.*\n$`));
}

await buildImage();
createVolume();
assert.equal(await proposeInContainer("ada"), "ada");
assert.equal(await proposeInContainer("bob"), "ada");
console.log("the container serves, ends on SIGTERM, and keeps its data");
await checkMissingRuntime("read-only file system", ["--setenv", "HOME", "/home/node"]);
await checkMissingRuntime("no home directory", ["--uid", "54321"]);
console.log("an image without the runtime names the cure");
