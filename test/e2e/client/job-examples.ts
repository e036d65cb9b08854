/** The examples of workflows, run as their users run them: worker processes, the real ffmpeg, and a large text. */
import { buildSync } from "esbuild";
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished } from "vitest";
import { integerBetween, seededRandom } from "../../../src/support/random.ts";
import { createFixture } from "./fixture.ts";
import { isInstalled } from "../../support/missing.ts";

const root = resolve(import.meta.dirname, "../../..");
/** `.ci/run` sets 100. */
const textMegabytes = Number(process.env["SYNOD_TEXT_MB"] ?? 9);
const ffmpeg = spawnSync("sh", ["-c", "command -v ffmpeg"], { encoding: "utf8" }).stdout.trim();

/** An example in a folder of its own. It is bundled, because it then starts faster. */
async function example(name: string) {
  const { proxy, namespace, other } = await createFixture();
  proxy.redirect = (path) => `/ns/${namespace}${path}`;
  const cwd = mkdtempSync(join(tmpdir(), "synod-example-"));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const outfile = join(cwd, "example.mjs");
  buildSync({ entryPoints: [join(root, "examples", name)], outfile, bundle: true, platform: "node", format: "esm" });
  const start = (args: readonly string[] = [], PATH = process.env["PATH"]) => {
    const env = { PATH, SYNOD_URL: proxy.url };
    const child = spawn(process.execPath, [outfile, ...args], { cwd, env, stdio: ["ignore", "pipe", "inherit"] });
    onTestFinished(() => void child.kill("SIGKILL"));
    let printed = "";
    child.stdout.on("data", (bytes: Buffer) => (printed += String(bytes)));
    return {
      child,
      ended: once(child, "close").then(([code, signal]) => ({ code: (code ?? signal) as unknown, printed })),
    };
  };
  const output = async (program: string, args: readonly string[]): Promise<Buffer> =>
    (await promisify(execFile)(program, args, { cwd, encoding: "buffer" })).stdout;
  return { cwd, proxy, synod: other, start, output };
}

/** Random lines of random words. The words are long, because the time of counting grows with their number. */
function writeText(file: string, bytes: number): void {
  const random = seededRandom(1);
  const some = <One>(all: readonly One[], length: number): One[] =>
    Array.from({ length }, () => all[integerBetween(random, 0, all.length - 1)] as One);
  const syllables = ["syn", "od", "pax", "os", "grü", "ße", "à", "合意"];
  const words = Array.from({ length: 2000 }, () => some(syllables, integerBetween(random, 1, 20)).join(""));
  const lines = words.map(() => Buffer.from(`${some(words, 50).join(some([" ", " ", "\t", "  "], 1).join())}\n`));
  do appendFileSync(file, Buffer.concat(some(lines, 500)));
  while (statSync(file).size < bytes);
  appendFileSync(file, "without a last newline");
}

describe("the example", { timeout: 300_000 }, () => {
  it("film.ts keeps every frame, in order, although a worker is killed", async ({ skip }) => {
    skip(!isInstalled(ffmpeg !== "", "ffmpeg"));
    const { cwd, synod, start, output } = await example("film.ts");
    // 25 s with sound. The brightness of a frame is its number.
    await output(
      ffmpeg,
      "-f lavfi -i color=s=64x48:r=2:d=25,geq=lum=20+4*N:cb=128:cr=128 -f lavfi -i sine=r=8000:d=25 -c:v ffv1 -g 1 -c:a flac in.mkv".split(
        " ",
      ),
    );
    // The first worker dies when it begins to encode. Its ffmpeg goes on.
    writeFileSync(
      join(cwd, "ffmpeg"),
      `#!/bin/sh\ncase "$*" in *libx264*) kill -9 $PPID;; esac\nexec "${ffmpeg}" "$@"\n`,
      { mode: 0o755 },
    );
    const film = start(["in.mkv", "out.mp4"]);
    expect((await start([], cwd).ended).code).toBe("SIGKILL");
    start();
    const { code, printed } = await film.ended;
    expect(code).toBe(0);
    const attempts: number[] = [];
    for await (const { job = "" } of synod.run(printed.trim()).parts("encode"))
      attempts.push((await synod.job(job)).attempts);
    expect(attempts).toHaveLength(3);
    expect(attempts[0]).toBeGreaterThan(1);
    const frames = await output(
      ffmpeg,
      "-i out.mp4 -fps_mode passthrough -vf extractplanes=y,scale=1:1 -f rawvideo -".split(" "),
    );
    expect([...frames].map((brightness) => Math.round(brightness / 4) - 5)).toEqual([...Array(50).keys()]);
  });

  it("film.ts finishes a film whose failed run is retried", async ({ skip }) => {
    skip(!isInstalled(ffmpeg !== "", "ffmpeg"));
    const { cwd, synod, start, output } = await example("film.ts");
    await output(ffmpeg, "-f lavfi -i color=s=64x48:r=2:d=25 -c:v ffv1 -g 1 in.mkv".split(" "));
    const setFfmpeg = (before: string): void =>
      writeFileSync(join(cwd, "ffmpeg"), `#!/bin/sh\n${before}\nexec "${ffmpeg}" "$@"\n`, { mode: 0o755 });
    setFfmpeg('case "$*" in *00002.mkv*) exit 1;; esac');
    start([], cwd);
    const { code, printed } = await start(["in.mkv", "out.mp4"]).ended;
    expect(code).toBe(1);
    // From now on, the parts that are done would fail.
    setFfmpeg('case "$*" in *0000[01].mkv*) exit 1;; esac');
    const run = synod.run(printed.trim());
    await run.retry();
    expect((await run.ended()).state).toBe("done");
    expect(readdirSync(cwd).filter((name) => name.startsWith("out."))).toEqual(["out.mp4"]);
  });

  it(`word-count.ts counts ${textMegabytes} MB as awk does, with one worker and with four`, async () => {
    const { cwd, proxy, start, output } = await example("word-count.ts");
    writeText(join(cwd, "text"), textMegabytes * 1_000_000);
    const program = '{ for (i = 1; i <= NF; i++) n[$i]++ } END { for (word in n) print n[word] "\\t" word }';
    const expected = String(await output("awk", [program, "text"]))
      .split("\n")
      .toSorted();
    expect(expected.length).toBeGreaterThan(1000);
    const workers: ReturnType<typeof start>[] = [];
    for (const count of [1, 4]) {
      while (workers.length < count) workers.push(start());
      await expect.poll(() => proxy.unanswered).toBe(count);
      expect((await start(["text", `counts-${count}`]).ended).code).toBe(0);
      expect(
        readFileSync(join(cwd, `counts-${count}`), "utf8")
          .split("\n")
          .toSorted(),
      ).toEqual(expected);
    }
    for (const { child } of workers) child.kill("SIGTERM");
    const ended = await Promise.all(workers.map(async (one) => one.ended));
    expect(ended.map(({ code }) => code)).toEqual([0, 0, 0, 0]);
  });
});
