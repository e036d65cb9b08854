/**
 * Encodes a film on many machines: ffmpeg cuts it into parts, encodes them in parallel, and joins them. All machines
 * need ffmpeg, and must see both files under the same paths.
 *
 *   node film.ts                    a worker; start as many as you like
 *   node film.ts in.mov out.mp4     encodes one film
 *
 * If the run fails, its parts stay. Retry the run in the console, and the workers finish the film.
 */
import { execFile } from "node:child_process";
import { access, mkdir, mkdtemp, readdir, rename, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { Synod } from "synod";
import type { RunningJob, StepData } from "synod";

type FilmJob = RunningJob<StepData<{ source: string; target: string; folder: string }, string>>;

const synod = new Synod(process.env["SYNOD_URL"] ?? "http://127.0.0.1:8787", { token: process.env["SYNOD_TOKEN"] });

async function doStep({ id, token, data, signal }: FilmJob): Promise<unknown> {
  const { source, target, folder } = data.input;
  const ffmpeg = async (...args: string[]): Promise<unknown> =>
    promisify(execFile)("ffmpeg", ["-nostdin", "-v", "error", ...args], { cwd: folder, signal });
  // Each attempt writes its own files, because the ffmpeg of a killed worker may still be writing.
  const own = `${data.step}-${data.index ?? 0}-${token}`;
  console.log(`${id}: ${own}`);
  if (data.step === "cut") {
    await mkdir(join(folder, own));
    // Parts begin at key frames, so cutting needs no encoding.
    await ffmpeg(
      "-i",
      source,
      "-map",
      "0:v:0",
      "-c",
      "copy",
      "-f",
      "segment",
      "-segment_time",
      "10",
      "-reset_timestamps",
      "1",
      `${own}/%05d.mkv`,
    );
    return { parts: (await readdir(join(folder, own))).sort().map((name) => `${own}/${name}`) };
  }
  if (data.step === "encode") {
    await ffmpeg("-i", data.item, "-fps_mode", "passthrough", "-c:v", "libx264", "-crf", "18", `${own}.mp4`);
    return `${own}.mp4`;
  }
  if (data.step === "tidy") return rm(folder, { recursive: true, force: true });
  let list = "";
  for await (const { result } of synod.run(data.run).parts("encode")) list += `file ${String(result)}\n`;
  await writeFile(join(folder, `${own}.txt`), list);
  // The sound is encoded in one piece, because its parts would have audible seams.
  await ffmpeg(
    "-f",
    "concat",
    "-i",
    `${own}.txt`,
    "-i",
    source,
    "-map",
    "0:v",
    "-map",
    "1:a?",
    "-c:v",
    "copy",
    `${own}.mp4`,
  );
  await rename(join(folder, `${own}.mp4`), target);
  return target;
}

async function encode(source: string, target: string): Promise<void> {
  await access(source);
  await synod.queue("film").put({ lease: 5, attempts: 3 });
  const film = synod.workflow("film");
  await film.put({
    cut: { queue: "film" },
    encode: { queue: "film", each: "cut.parts" },
    join: { queue: "film", after: ["encode"] },
    tidy: { queue: "film", after: ["join"] },
  });
  const folder = await mkdtemp(`${target}.parts-`);
  const run = await film.start({ source, target, folder });
  console.log(run.id);
  const { state, error = state } = await run.ended();
  if (state !== "done") throw new Error(`${error}\nRetry the run ${run.id}, or delete ${folder}`);
}

const [source, target] = process.argv.slice(2);
if (source === undefined) synod.work("film", { onError: console.error }, doStep);
else if (target === undefined) throw new Error("usage: node film.ts SOURCE TARGET.mp4");
else await encode(resolve(source), resolve(target));
