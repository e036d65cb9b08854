/** Formats numbers, times and values as text. Pure. */
import { hexOfByte, utf8In } from "./names.ts";

export { visible } from "../../src/support/text/visible.ts";

/** Escapes the white space at both ends of a name, as `visible` escapes other characters that nobody can see. */
export const withOuterSpaces = (text: string): string =>
  text.replaceAll(/^\s+|(?<!\s)\s+$/g, (spaces) =>
    spaces.replaceAll(/\s/g, (space) => `\\u${space.charCodeAt(0).toString(16).padStart(4, "0")}`),
  );

export const countText = (count: number): string => count.toLocaleString("en");

/** As in "1 key" and "3 keys". */
export const plural = (count: number, noun: string): string => `${countText(count)} ${noun}${count === 1 ? "" : "s"}`;

export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

export function bytesText(bytes: number | undefined): string {
  if (bytes === undefined) return "unknown";
  const power = Math.min(3, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const figure = bytes / 1024 ** power;
  return `${Number(figure.toFixed(figure < 10 ? 1 : 0))} ${["B", "KiB", "MiB", "GiB"][power]}`;
}

/** The size of a database or a quota. These have decimal units, as in `synod quota`. */
export function storageText(bytes: number | undefined): string {
  if (bytes === undefined) return "unknown";
  const rounded = Number(bytes.toPrecision(3));
  const power = [1e3, 1e6, 1e9].filter((size) => rounded >= size).length;
  return `${rounded / 1000 ** power} ${["B", "kB", "MB", "GB"][power]}`;
}

const units = [
  ["d", 86_400],
  ["h", 3_600],
  ["min", 60],
  ["s", 1],
] as const;

/** The largest unit, and the next one unless it is 0: "2 h 5 min". */
export function durationText(seconds: number): string {
  const whole = Math.max(0, Math.floor(seconds));
  const at = units.findIndex(([, size]) => whole >= size);
  const [first, second] = [units[at], units[at + 1]];
  if (first === undefined) return "0 s";
  const rest = second === undefined ? 0 : Math.floor((whole % first[1]) / second[1]);
  return `${countText(Math.floor(whole / first[1]))} ${first[0]}${rest === 0 ? "" : ` ${rest} ${second?.[0]}`}`;
}

/** A duration that a user has set. Where two units would round it, it is given in seconds: "0.5 s" or "3661 s". */
export function exactDurationText(seconds: number): string {
  const largest = units.findIndex(([, size]) => seconds >= size);
  const [, step = 1] = (largest < 0 ? undefined : units[largest + 1]) ?? [];
  return seconds % step === 0 ? durationText(seconds) : `${seconds} s`;
}

export function relativeText(at: number, now: number): string {
  const text = durationText(Math.abs(now - at) / 1000);
  if (text === "0 s") return "now";
  return at < now ? `${text} ago` : `in ${text}`;
}

/** Formats a time with its UTC offset. @param zone `utc` or `local`. */
export function timeText(at: number, zone: string): string {
  const offsetMinutes = zone === "utc" ? 0 : -new Date(at).getTimezoneOffset();
  const shifted = (ms: number): string => new Date(ms).toISOString();
  const offset = `${offsetMinutes < 0 ? "-" : "+"}${shifted(Math.abs(offsetMinutes) * 60_000).slice(11, 16)}`;
  const text = shifted(at + offsetMinutes * 60_000).replace(/T(.{8}).*/, " $1");
  return `${text} ${offsetMinutes === 0 ? "UTC" : offset}`;
}

export const millisecondsText = (ms: number): string => `${Number(ms.toFixed(1))} ms`.replace("-", "−");

/** Adds `--namespace` to a `synod` command line, before any `--` that starts another program's arguments. */
export const commandIn = (namespace: string, command: string): string =>
  namespace === "default" ? command : command.replace(/(?= -- )|$/, () => ` --namespace ${namespace}`);

/** @returns null unless the bytes are text that a textarea can edit without loss. It turns line breaks into `\n`. */
export function plainText(bytes: Uint8Array): string | null {
  const text = utf8In(bytes);
  if (text === null || /[\0-\x08\v\f\x0e-\x1a\x1c-\x1f]/.test(text)) return null;
  return text.includes("\r") && /\r(?!\n)|(?<!\r)\n/.test(text) ? null : text;
}

/** A hex dump with 16 bytes in each line. */
export const hexText = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte, at) => hexOfByte(byte) + (at % 16 === 15 ? "\n" : " "))
    .join("")
    .trimEnd();

/** @returns null unless the text has only pairs of hexadecimal digits and white space. */
export function bytesOfHex(text: string): Uint8Array<ArrayBuffer> | null {
  const words = text.split(/\s+/);
  if (words.some((word) => word.length % 2 === 1 || /[^\da-f]/i.test(word))) return null;
  return Uint8Array.from(words.join("").match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** Indents a JSON object or array, and keeps its digits, escapes and order. @returns null for all other text. */
export function indented(text: string): string | null {
  try {
    if (!((JSON.parse(text) as unknown) instanceof Object)) return null;
  } catch {
    return null;
  }
  let depth = 0;
  // Indenting at most 20 levels keeps the result linear in the length of the text.
  const newLine = (): string => `\n${"  ".repeat(Math.min(depth, 20))}`;
  return text.replaceAll(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === ":") return ": ";
    if (token === ",") return `,${newLine()}`;
    if (token !== "{" && token !== "[" && token !== "}" && token !== "]") return token.trim();
    const opens = token === "{" || token === "[";
    depth += opens ? 1 : -1;
    return opens ? token + newLine() : newLine() + token;
  });
}
