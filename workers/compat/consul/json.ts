/**
 * JSON in the form of Consul's API. Names of fields match in any letter case and with underscores (`service_id` for
 * `ServiceID`), as old clients send them. Unknown fields are refused, as in Consul. Numbers are kept as text, because
 * flags are uint64. Pure.
 */
import { locationIn } from "../../http/bodies/json-faults.ts";
import { quotesHint } from "../../http/bodies/field-faults.ts";
import { nearestName, suggestion } from "../../../src/support/text/did-you-mean.ts";
import { jsonText, strictJson } from "../../http/bodies/strict-json.ts";
import { durationFault, durationOf } from "./durations.ts";
import { ConsulError } from "./errors.ts";
import { NumberText, parseWithNumberTexts } from "../number-text.ts";

/** An integer of any size, which `JSON.stringify` writes without quotes. @param digits must be a valid integer. */
export const integerJson = (digits: string | bigint): unknown => JSON.rawJSON(String(digits));

const failed = (why: string): ConsulError => new ConsulError(400, `Request decode failed: ${why}`);

/** @returns undefined for an empty body. @throws {ConsulError} for invalid JSON and for repeated fields. */
export function parsed(bytes: Uint8Array, failing: (why: string) => ConsulError = failed): unknown {
  const text = jsonText(bytes, failing);
  if (text.trim() === "") return undefined;
  const checked = strictJson(text);
  if (!checked.ok) throw failing(checked.reason);
  const value = parseWithNumberTexts(text);
  if (typeof value === "object" && value !== null) sources.set(value, { text, path: [] });
  return value;
}

/** Where an object stands in its body, for the line and column in messages. */
interface Source {
  readonly text: string;
  readonly path: readonly (string | number)[];
}
const sources = new WeakMap<object, Source>();

const folded = (name: string): string => name.toLowerCase().replaceAll("_", "");

function kindOf(value: unknown): string {
  if (value === null) return "null";
  if (Array.isArray(value)) return "array";
  if (value instanceof NumberText) return "number";
  return typeof value === "boolean" ? "bool" : typeof value;
}

/** Reads the fields of an object by Consul's names. `end` refuses those that were not read. */
export class Fields {
  /** Values that are valid, but probably not what the client meant. Shared with the inner objects. */
  warnings: string[] = [];
  readonly #at: string;
  readonly #values = new Map<string, { readonly name: string; readonly value: unknown }>();
  /** The field names that the caller has read, by their form in lower case without underscores. */
  readonly #read = new Map<string, string>();
  #source: Source | undefined;
  readonly #failing: (why: string) => ConsulError;

  /** @param at the object's path for messages: "" or `Check.`. @throws {ConsulError} unless `value` is an object. */
  constructor(value: unknown, at = "", failing: (why: string) => ConsulError = failed) {
    this.#at = at;
    this.#failing = failing;
    if (typeof value !== "object" || value === null || Array.isArray(value) || value instanceof NumberText) {
      throw failing(`${at === "" ? "the body" : at.slice(0, -1)} must be an object, not ${kindOf(value)}`);
    }
    this.#source = sources.get(value);
    for (const [name, field] of Object.entries(value)) {
      if (this.#values.has(folded(name))) throw failing(`the field ${JSON.stringify(name.slice(0, 80))} appears twice`);
      this.#values.set(folded(name), { name, value: field });
    }
  }

  /** An element of a body that is a list. @throws {ConsulError} unless it is an object. */
  static element(list: readonly unknown[], index: number, failing: (why: string) => ConsulError): Fields {
    const element = new Fields(list[index], `${index}.`, failing);
    const source = sources.get(list);
    if (source !== undefined) element.#source = { text: source.text, path: [index] };
    return element;
  }

  /** The value as it was sent. Null counts as absent. */
  value(name: string): unknown {
    const known = folded(name);
    this.#read.set(known, name);
    return this.#values.get(known)?.value ?? undefined;
  }

  has(name: string): boolean {
    return this.value(name) !== undefined;
  }

  text(name: string): string | undefined {
    const value = this.value(name);
    if (value === undefined) return undefined;
    if (typeof value === "string" && value.isWellFormed()) return value;
    throw this.#mismatch(name, value, "string");
  }

  flag(name: string): boolean | undefined {
    const value = this.value(name);
    if (value === undefined || typeof value === "boolean") return value;
    throw this.#mismatch(name, value, "bool");
  }

  /** A safe integer. */
  whole(name: string): number | undefined {
    const digits = this.digits(name);
    if (digits === undefined) return undefined;
    const number = Number(digits);
    if (Number.isSafeInteger(number)) return number;
    throw this.#mismatch(name, new NumberText(digits), "int");
  }

  /** An integer as it was written. */
  digits(name: string): string | undefined {
    const value = this.value(name);
    if (value === undefined) return undefined;
    if (value instanceof NumberText && /^(0|-?[1-9][0-9]{0,19})$/.test(value.text)) return value.text;
    throw this.#mismatch(name, value, "int");
  }

  /** `"10s"`, or a number of nanoseconds. Returns nanoseconds. */
  duration(name: string): bigint | undefined {
    const value = this.value(name);
    if (value === undefined || value === "") return undefined;
    const read = typeof value === "string" ? durationOf(value) : null;
    if (read !== null) return read;
    if (typeof value === "string") throw this.fail(name, durationFault(value));
    // Go reads a number with a fraction or an exponent too, and cuts the fraction off.
    const inexact = value instanceof NumberText && /[.e]/i.test(value.text) ? Math.trunc(Number(value.text)) : NaN;
    const nanoseconds = BigInt(Number.isSafeInteger(inexact) ? inexact : (this.digits(name) ?? "0"));
    if (nanoseconds > 0n && nanoseconds < 1_000_000n) {
      this.warnings.push(`${this.#at}${name} is ${nanoseconds} nanoseconds: for seconds, write "${nanoseconds}s"`);
    }
    return nanoseconds;
  }

  texts(name: string): readonly string[] | undefined {
    return this.list(name)?.map((sent) => {
      // Go reads null as an empty text.
      const value = sent ?? "";
      if (typeof value === "string" && value.isWellFormed()) return value;
      throw this.#mismatch(name, value, "string");
    });
  }

  list(name: string): readonly unknown[] | undefined {
    const value = this.value(name);
    if (value === undefined) return undefined;
    if (!Array.isArray(value)) throw this.#mismatch(name, value, "[]");
    return value as readonly unknown[];
  }

  object(name: string): Fields | undefined {
    const value = this.value(name);
    return value === undefined ? undefined : this.#inner(value, name);
  }

  objects(name: string): readonly Fields[] | undefined {
    return this.list(name)?.map((value, index) => this.#inner(value, name, index));
  }

  /** The entries of a map whose names the client chooses. The names keep their letter case and underscores. */
  entries(name: string): readonly (readonly [string, unknown])[] | undefined {
    const value = this.value(name);
    if (value === undefined) return undefined;
    if (typeof value !== "object" || value === null || Array.isArray(value) || value instanceof NumberText) {
      throw this.#mismatch(name, value, "map");
    }
    return Object.entries(value);
  }

  textMap(name: string): Readonly<Record<string, string>> | undefined {
    const entries = this.entries(name);
    if (entries === undefined) return undefined;
    const checked = entries.map(([key, sent]) => {
      const value = sent ?? "";
      if (typeof value === "string" && value.isWellFormed() && key.isWellFormed()) return [key, value] as const;
      throw this.#mismatch(name, value, "string", [key]);
    });
    return Object.fromEntries(checked);
  }

  /** Accepts fields that Consul knows and that have no meaning in Synod. */
  ignore(...names: readonly string[]): void {
    for (const name of names) this.#read.set(folded(name), name);
  }

  /**
   * Refuses unknown fields, except those that are null: newer clients send null for features that they do not use.
   * @throws {ConsulError} for the first field that was not read and is not null.
   */
  end(): void {
    for (const [known, { name, value }] of this.#values) {
      if (!this.#read.has(known) && value !== null) throw this.#unknown(name);
    }
  }

  /** The error for a missing required field. Its message is `text`, unless the body misspells the field's name. */
  missing(required: string, text: string): ConsulError {
    for (const [known, { name }] of this.#values) {
      if (!this.#read.has(known) && nearestName(name, [required]) !== null) return this.#unknown(name);
    }
    return new ConsulError(400, text);
  }

  /** A hint for a missing field's error, if the body is wrapped in one of `wrappers` like a Consul config file. */
  wrapperHint(...wrappers: readonly string[]): string {
    const found = wrappers.map((name) => this.#values.get(name)).find((one) => typeof one?.value === "object");
    if (found === undefined) return "";
    const wrapper = JSON.stringify(found.name);
    return `: the definition is wrapped in ${wrapper}, as in a configuration file. Send one definition, without ${wrapper}`;
  }

  fail(name: string, why: string): ConsulError {
    return this.#failing(`${this.#at}${name}: ${why}`);
  }

  #unknown(name: string): ConsulError {
    const hint = `${suggestion(name, [...this.#read.values()])}${this.#locationOf(name)}`;
    return this.#failing(`json: unknown field ${JSON.stringify(`${this.#at}${name}`)}${hint}`);
  }

  /** @param keys the path from the field to the value, if the value is an entry of it. */
  #mismatch(name: string, value: unknown, type: string, keys: readonly string[] = []): ConsulError {
    const isInexact = type === "int" && value instanceof NumberText && /[.e]/i.test(value.text);
    // A session's TTL must be a string in Consul's API, but a check's may be a number. So a number here gets a hint.
    const lacksUnit = name === "TTL" && value instanceof NumberText && type === "string";
    const cause = isInexact
      ? ": write it without a point or an exponent"
      : lacksUnit
        ? `: for seconds, write "${value.text.slice(0, 20)}s"`
        : quotesHint({ type: jsonTypes[type] ?? type, input: value });
    const hint = `${cause}${this.#locationOf(name, keys)}`;
    const field = [name, ...keys.map((key) => key.slice(0, 80))].join(".");
    return this.#failing(
      `json: cannot unmarshal ${kindOf(value)} into field ${this.#at}${field} of type ${type}${hint}`,
    );
  }

  #inner(value: unknown, name: string, ...index: readonly number[]): Fields {
    const inner = new Fields(value, `${this.#at}${[name, ...index].join(".")}.`, this.#failing);
    inner.warnings = this.warnings;
    inner.#source = this.#sourceOf(name, index);
    return inner;
  }

  #sourceOf(name: string, inner: Source["path"] = []): Source | undefined {
    if (this.#source === undefined) return undefined;
    const { text, path } = this.#source;
    return { text, path: [...path, this.#values.get(folded(name))?.name ?? name, ...inner] };
  }

  #locationOf(name: string, keys: readonly string[] = []): string {
    const source = this.#sourceOf(name, keys);
    const location = source === undefined ? null : locationIn(source.text, source.path);
    return location === null ? "" : ` (${location})`;
  }
}

const jsonTypes: Readonly<Record<string, string>> = { int: "number", bool: "boolean" };

/** Whether a value differs from the zero value of its type in Go. */
export function isMeant(value: unknown): boolean {
  if (value instanceof NumberText) return Number(value.text) !== 0;
  if (value === undefined || value === null || value === false || value === "") return false;
  return typeof value !== "object" || Object.values(value).some(isMeant);
}
