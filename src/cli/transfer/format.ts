/**
 * Detects the format of an export. Most records reveal it by their fields. A record with only `key` and `value` is
 * ambiguous. At the top level it is read as Synod's. In an array, the other records and the look of the values decide.
 */
import { bytesOfBase64, textOf } from "../../support/bytes.ts";
import { parseJson } from "../../support/json/json-shape.ts";
import type { Scanned } from "./scanner.ts";

export const formats = ["synod", "etcd", "consul"] as const;
export type Format = (typeof formats)[number];

type Fields = Readonly<Record<string, unknown>>;

/** @returns null if the record's fields do not reveal its format. */
export function formatOf(json: Fields, within: Scanned["within"]): Format | null {
  if (within === "kvs" || "mod_revision" in json || "create_revision" in json) return "etcd";
  if ("flags" in json || (within === "array" && json["value"] === null)) return "consul";
  return within === "array" && Object.keys(json).every((name) => name === "key" || name === "value") ? null : "synod";
}

/**
 * What a key or a value seems to be:
 * - `plain`: no base64.
 * - `word`: valid base64 by chance, such as `blue`, `8080` or `file`.
 * - `encoded`: text in base64.
 * - `binary`: other bytes in base64, which may also be meant as text, such as a secret.
 */
type Kind = "plain" | "word" | "encoded" | "binary";

/** Matches a number, or a word in lower case, in upper case or with a capital first letter. */
const word = /^([A-Z]?[a-z]+|[A-Z]+|\d+)$/;
/** Matches what is typical only of base64: padding, or a long mix of letter cases and digits. */
const typicalBase64 = /=$|^(?=.*[a-z])(?=.*[A-Z])(?=.*\d).{20}/;

function kindOf(field: unknown): Kind {
  const bytes = typeof field === "string" ? bytesOfBase64(field) : null;
  if (typeof field !== "string" || bytes === null) return "plain";
  const text = textOf(bytes);
  if (text === null || /[^\P{Cc}\t\r\n]/u.test(text)) return typicalBase64.test(field) ? "binary" : "word";
  // A word counts as base64 only if it decodes to a word: `Ymxh` gives `bla`, but `file` gives `~)^`.
  return word.test(field) && !word.test(text) ? "word" : "encoded";
}

export interface Inferred {
  /** Null if the file fits several formats. */
  readonly format: Format | null;
  /** Another format is possible, so the user should know which one was chosen. */
  readonly isGuess: boolean;
}

/**
 * Infers the format of a file's ambiguous records from all records in its top-level arrays. If every value decodes from
 * base64 to readable text, the file is Consul's. If any value is not base64, or all are plain words or numbers, the
 * values are stored as they are. Any other file is ambiguous, and is not imported.
 */
export async function formatOfFile(file: AsyncIterable<readonly Scanned[]>): Promise<Inferred> {
  const told = new Set<Format>();
  const values = new Set<Kind>();
  let areKeysEncoded = true;
  for await (const records of file) {
    for (const { text, within } of records.filter((one) => one.within === "array")) {
      const json = Object(parseJson(text)) as Fields;
      const format = formatOf(json, within);
      if (format !== null) told.add(format);
      else if ("key" in json) {
        if (json["value"] !== "") values.add(kindOf(json["value"]));
        areKeysEncoded &&= kindOf(json["key"]) === "encoded";
      }
    }
  }
  const [first, second] = told;
  if (first !== undefined) return { format: second === undefined ? first : null, isGuess: false };
  const hasBase64 = values.has("encoded") || values.has("binary");
  if (values.has("plain")) return { format: "synod", isGuess: values.has("encoded") };
  if (values.has("word") && !hasBase64) return { format: "synod", isGuess: true };
  if (values.has("word") || values.has("binary") || areKeysEncoded) return { format: null, isGuess: false };
  return { format: hasBase64 ? "consul" : "synod", isGuess: hasBase64 };
}
