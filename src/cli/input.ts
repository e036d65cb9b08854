/** Reads the input of a command from a file or from standard input. */
import { createReadStream, readFileSync } from "node:fs";
import { CommandError, UsageError } from "./errors.ts";
import { log } from "./output.ts";

/** @param file `-` is standard input. @throws {UsageError} as soon as there are more than `mostBytes`. */
export async function readInput(file: string, mostBytes: number): Promise<Uint8Array> {
  const name = file === "-" ? "standard input" : file;
  if (file === "-" && process.stdin.isTTY) log("synod: reading standard input; Ctrl-D ends it");
  const parts: Uint8Array[] = [];
  let size = 0;
  try {
    for await (const part of (file === "-" ? process.stdin : createReadStream(file)) as AsyncIterable<Uint8Array>) {
      parts.push(part);
      size += part.length;
      if (size > mostBytes) break;
    }
  } catch (error) {
    throw new UsageError(`${name} cannot be read: ${(error as Error).message}`);
  }
  if (size > mostBytes) throw new UsageError(`${name} has more than the limit of ${mostBytes} bytes`);
  return Buffer.concat(parts);
}

/** PowerShell writes files as UTF-16 with a byte-order mark. */
export function asUtf8(bytes: Uint8Array): Uint8Array {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return Buffer.from(new TextDecoder("utf-16le").decode(bytes));
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return Buffer.from(new TextDecoder("utf-16be").decode(bytes));
  return bytes;
}

/** The text of a file or descriptor, without a byte-order mark. */
export const readText = (file: string | number): string => new TextDecoder().decode(asUtf8(readFileSync(file)));

/** The API token of `--token-file`. */
export function apiTokenIn(file: string | undefined): string | undefined {
  if (file === undefined) return undefined;
  let token: string;
  try {
    token = readText(file).trim();
  } catch (error) {
    throw new CommandError(`${file} cannot be read: ${(error as Error).message}`);
  }
  // The API token is sent in a header.
  if (/^[!-~]+$/.test(token)) return token;
  throw new CommandError(`${file} must hold the token and nothing else`);
}
