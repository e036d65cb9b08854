/**
 * Keeps the output of a slow build in the checkout's `.cache`, so that the next start can skip the build.
 *
 * An output is reused only if a hash of its inputs is the same as at its build. The hash covers names and contents.
 * Modification times do not count, because tools preserve them. The hash and the output share one file, which is
 * replaced in one step. So neither an interrupted build nor a concurrent one can pair them wrongly.
 */
import { createHash, randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { dirname, join, relative, resolve } from "node:path";

export interface Built {
  readonly output: Uint8Array;
  /** The files that the build has read. Only those outside `sourceFolders` need to be named. */
  readonly inputs: readonly string[];
}

/** The first line of a kept file. The output follows it. */
interface Head {
  readonly hash: string;
  /** The build's inputs that are not sources, relative to the checkout. */
  readonly others: readonly string[];
}

/** Every file in these folders counts, because a new file can change what an import means. */
const sourceFolders = ["console", "scripts/api", "src", "workers"];

/** Builds write these modules and their drafts. They follow from the sources. */
const generated = /workers[\\/](console[\\/]files|features[\\/]openapi[\\/]routes[\\/]document)\.js(\.\d+)?$/;

/**
 * @param name the name of the kept file.
 * @returns the result of `build` for the checkout's current files. A build that uses its output has its inputs too.
 */
export async function keptBuild(root: string, name: string, build: () => Promise<Built>): Promise<Built> {
  const file = join(root, ".cache/builds", name);
  const sources = sourcesOf(root);
  const sourcesHash = hashOfFiles(root, sources);
  const hashOf = (others: readonly string[], output: Uint8Array): string =>
    createHash("sha256").update(sourcesHash).update(hashOfFiles(root, others)).update(output).digest("hex");

  const kept = attempt(() => {
    const bytes = fs.readFileSync(file);
    const headEnd = bytes.indexOf("\n");
    const { hash, others } = JSON.parse(bytes.toString("utf8", 0, headEnd)) as Head;
    const output = bytes.subarray(headEnd + 1);
    return hash === hashOf(others, output) ? { output, inputs: others.map((path) => resolve(root, path)) } : null;
  });
  if (kept !== null) return kept;

  const beganAt = Date.now();
  const { output, inputs } = await build();
  const read = new Set(inputs.filter((path) => !generated.test(path)).map((path) => relative(root, path)));
  const others = [...read.difference(new Set(sources))];
  const head: Head = { hash: hashOf(others, output), others };

  // If a file has changed during the build, the output may have either text. An edit that was undone shows in `ctime`.
  const isTouched = (path: string): boolean =>
    Math.floor(attempt(() => fs.statSync(resolve(root, path)).ctimeMs) ?? 0) > beganAt;
  const isSteady = hashOfFiles(root, sourcesOf(root)) === sourcesHash && ![...sources, ...others].some(isTouched);
  if (isSteady) keep(file, Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), output]));
  return { output, inputs };
}

/** The sources, the compiler's settings, and the files that say which packages are installed. Relative to `root`. */
function sourcesOf(root: string): readonly string[] {
  const filesIn = (folder: string): readonly string[] =>
    (attempt(() => fs.readdirSync(join(root, folder), { withFileTypes: true })) ?? []).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return filesIn(path);
      return entry.isSymbolicLink() ? [path, targetOf(root, path)] : path;
    });
  const settings = fs.readdirSync(root).filter((name) => /^(package|tsconfig.*)\.json$/.test(name));

  const manifest = attempt(() => JSON.parse(fs.readFileSync(join(root, "package.json"), "utf8")) as Manifest);
  const packages = Object.keys(manifest?.devDependencies ?? {}).map((name) => `node_modules/${name}/package.json`);
  const installed = ["node_modules/.package-lock.json", ...packages].map((path) => targetOf(root, path));

  return [...sourceFolders.flatMap(filesIn).filter((path) => !generated.test(path)), ...settings, ...installed].sort();
}

interface Manifest {
  readonly devDependencies?: Readonly<Record<string, string>>;
}

/** Follows links, so that the hash changes when a link gets another target. */
const targetOf = (root: string, path: string): string =>
  attempt(() => relative(fs.realpathSync.native(root), fs.realpathSync.native(join(root, path)))) ?? path;

function hashOfFiles(root: string, paths: readonly string[]): string {
  const hash = createHash("sha256").update(process.version);
  for (const path of paths) {
    const bytes = attempt(() => fs.readFileSync(resolve(root, path)));
    hash.update(`\0${path}\0${bytes?.length ?? "missing"}\0`).update(bytes ?? "");
  }
  return hash.digest("hex");
}

/** A checkout may be read-only, or its disk full. Each start then builds. */
function keep(file: string, bytes: Uint8Array): void {
  const draft = `${file}.${randomUUID()}`;
  attempt(() => {
    fs.mkdirSync(dirname(file), { recursive: true });
    fs.writeFileSync(draft, bytes);
    fs.renameSync(draft, file);
  });
  attempt(() => fs.rmSync(draft, { force: true }));
}

/** @returns null if `work` fails, as it does for a file that is missing or damaged. */
function attempt<Result>(work: () => Result): Result | null {
  try {
    return work();
  } catch {
    return null;
  }
}
