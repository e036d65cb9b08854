/** A data directory as one compressed file, small enough for the repository: many databases are much alike. */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { brotliCompressSync, brotliDecompressSync, constants } from "node:zlib";
import type { Json } from "./json.ts";
import { folderOf } from "./versions.ts";

export interface Archive {
  /** When the writing version stopped, in ms. The clock resumes there when the data is opened. */
  readonly stoppedAt: number;
  /** The writer's notes for the reader. */
  readonly notes: Json;
  readonly files: readonly { readonly path: string; readonly bytes: Buffer }[];
}

/** The databases, their logs and the directory's metadata. A launcher recreates the other files at each start. */
const isStored = (path: string): boolean => path === "synod.json" || /\.sqlite(-wal)?$/.test(path);

export function archiveOf(directory: string, stoppedAt: number, notes: Json): Archive {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" })
    .filter((path) => isStored(path) && statSync(join(directory, path)).isFile())
    .toSorted();
  return { stoppedAt, notes, files: paths.map((path) => ({ path, bytes: readFileSync(join(directory, path)) })) };
}

export function unpack({ files }: Pick<Archive, "files">, directory: string): void {
  for (const { path, bytes } of files) {
    const file = join(directory, path);
    if (relative(directory, file).startsWith("..")) throw new Error(`${path} leads out of the archive`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, bytes);
  }
}

const fileOf = (version: string, name: string): string => join(folderOf(version), `${name}.data`);

/** The archive begins with one line of JSON that describes its contents. */
export function writeArchive(version: string, name: string, { stoppedAt, notes, files }: Archive): void {
  const sizes = files.map(({ path, bytes }) => ({ path, size: bytes.length }));
  const header = Buffer.from(`${JSON.stringify({ stoppedAt, notes, files: sizes })}\n`);
  const whole = Buffer.concat([header, ...files.map(({ bytes }) => bytes)]);
  const params = {
    [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
    [constants.BROTLI_PARAM_SIZE_HINT]: whole.length,
  };
  writeFileSync(fileOf(version, name), brotliCompressSync(whole, { params }));
}

export function readArchive(version: string, name: string): Archive {
  const whole = brotliDecompressSync(readFileSync(fileOf(version, name)));
  const end = whole.indexOf("\n");
  const { stoppedAt, notes, files } = JSON.parse(whole.toString("utf8", 0, end)) as {
    readonly stoppedAt: number;
    readonly notes: Json;
    readonly files: readonly { readonly path: string; readonly size: number }[];
  };
  let at = end + 1;
  const read = files.map(({ path, size }) => {
    const bytes = whole.subarray(at, at + size);
    at += size;
    return { path, bytes };
  });
  return { stoppedAt, notes, files: read };
}
