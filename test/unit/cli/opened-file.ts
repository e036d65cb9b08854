/** Writes an export to a temporary file, and reads its records. */
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, onTestFinished } from "vitest";
import type { Format } from "../../../src/cli/transfer/format.ts";
import { ImportFile } from "../../../src/cli/transfer/import-file.ts";

const directory = join(tmpdir(), `synod-import-test-${crypto.randomUUID()}`);
export const path = join(directory, "file");

/** Creates `directory` for the tests of the calling file. */
export function useDirectory(): void {
  beforeAll(() => mkdirSync(directory));
  afterAll(() => rmSync(directory, { recursive: true }));
}

export async function collected<Item>(items: AsyncIterable<Item> | Iterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

export async function opened(content: string | Uint8Array, format?: Format) {
  writeFileSync(path, content);
  const file = await ImportFile.open(path, format);
  onTestFinished(async () => file.close());
  await file.check(() => undefined);
  const records = await collected(file.records());
  return { records, isPartial: file.isPartial };
}
