/**
 * Reads protobuf messages from JSON like golang/protobuf's jsonpb, which etcd's gateway uses: two spellings of each
 * name, unknown fields ignored, null as absent, int64 as string or number, bytes in padded base64, enums by name or
 * number. Callers read all fields of a request before they validate it. Pure.
 */
import { bytesOfBase64 } from "../../../src/support/bytes.ts";
import { EtcdError } from "./errors.ts";
import { NumberText } from "../number-text.ts";

/** The names of an enum's values, in the order of their numbers. */
export interface Enumeration {
  readonly name: string;
  readonly values: readonly string[];
}

const mismatch = (value: unknown, type: string): EtcdError =>
  new EtcdError(3, `json: cannot unmarshal ${kindOf(value)} into Go value of type ${type}`);

function kindOf(value: unknown): string {
  if (value instanceof NumberText) return "number";
  if (Array.isArray(value)) return "array";
  return typeof value === "boolean" ? "bool" : typeof value;
}

const least = -(2n ** 63n);
const most = { int64: 2n ** 63n - 1n, uint64: 2n ** 64n - 1n };
const noBytes = new Uint8Array(0);

/** Holds only the names of fields that the code asks for. */
const camelCases = new Map<string, string>();

function camelCaseOf(name: string): string {
  return camelCases.getOrInsertComputed(name, () =>
    name.replaceAll(/_([a-z])/g, (_, letter: string) => letter.toUpperCase()),
  );
}

export class Message {
  readonly #fields: Readonly<Record<string, unknown>>;

  /** @param value parsed by `parseExactly`. Null is an empty message. @throws {EtcdError} if it is not an object. */
  constructor(value: unknown) {
    if (value !== null && (typeof value !== "object" || Array.isArray(value) || value instanceof NumberText)) {
      throw mismatch(value, "map[string]json.RawMessage");
    }
    this.#fields = (value ?? {}) as Readonly<Record<string, unknown>>;
  }

  /** The field by its own name or in camel case. Camel case has precedence. Null if it is absent. */
  #field(name: string): unknown {
    const camel = camelCaseOf(name);
    const own = Object.hasOwn(this.#fields, camel) ? camel : name;
    return Object.hasOwn(this.#fields, own) ? (this.#fields[own] ?? null) : null;
  }

  has(name: string): boolean {
    return this.#field(name) !== null;
  }

  bytes(name: string): Uint8Array<ArrayBuffer> {
    const value = this.#field(name);
    if (value === null) return noBytes;
    if (typeof value !== "string") throw mismatch(value, "[]uint8");
    return base64(value);
  }

  text(name: string): string {
    const value = this.#field(name);
    if (value === null) return "";
    if (typeof value !== "string") throw mismatch(value, "string");
    return value;
  }

  flag(name: string): boolean {
    const value = this.#field(name);
    if (value === null) return false;
    if (typeof value !== "boolean") throw mismatch(value, "bool");
    return value;
  }

  int64(name: string): bigint {
    const value = this.#field(name);
    return value === null ? 0n : integer(value, "int64");
  }

  /** Also takes the negative int64 with the same bits, which clients without unsigned integers send. */
  uint64(name: string): bigint {
    const value = this.#field(name);
    return value === null ? 0n : BigInt.asUintN(64, integer(value, "uint64"));
  }

  /** An int64 as a number, clamped to the safe integers. No revision, version or limit reaches those bounds. */
  count(name: string): number {
    const value = Number(this.int64(name));
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value));
  }

  choice(name: string, enumeration: Enumeration): number {
    const value = this.#field(name);
    return value === null ? 0 : choice(value, enumeration);
  }

  choices(name: string, enumeration: Enumeration): readonly number[] {
    return this.#list(name).map((value) => choice(value, enumeration));
  }

  /** @returns null if the field is absent. */
  message(name: string): Message | null {
    const value = this.#field(name);
    return value === null ? null : new Message(value);
  }

  messages(name: string): readonly Message[] {
    return this.#list(name).map((value) => new Message(value));
  }

  #list(name: string): readonly unknown[] {
    const value: unknown = this.#field(name);
    if (value === null) return [];
    if (!Array.isArray(value)) throw mismatch(value, "[]json.RawMessage");
    return value;
  }
}

function integer(value: unknown, type: keyof typeof most): bigint {
  const text = value instanceof NumberText ? value.text : value;
  if (typeof text !== "string") throw mismatch(value, type);
  if (text === "") throw new EtcdError(3, "unexpected end of JSON input");
  if (!/^\s*-?[0-9]+\s*$/.test(text)) {
    if (/^-?[0-9.eE+-]+$/.test(text))
      throw new EtcdError(3, `json: cannot unmarshal number ${text} into Go value of type ${type}`);
    throw new EtcdError(3, `invalid character '${text.charAt(0)}' looking for beginning of value`);
  }
  const number = BigInt(text);
  if (number >= least && number <= most[type]) return number;
  throw new EtcdError(3, `json: cannot unmarshal number ${text} into Go value of type ${type}`);
}

function choice(value: unknown, { name, values }: Enumeration): number {
  if (value instanceof NumberText) {
    const number = integer(value, "int64");
    if (number === BigInt.asIntN(32, number)) return Number(number);
  }
  if (typeof value !== "string") throw mismatch(value, "int32");
  const number = values.indexOf(value);
  if (number >= 0) return number;
  throw new EtcdError(3, `unknown value ${JSON.stringify(value)} for enum ${name}`);
}

/** Decodes base64 like Go: padding is required, and line breaks are ignored. */
function base64(text: string): Uint8Array<ArrayBuffer> {
  // The pattern below would take a quarter of the time for writing a large value.
  const canonical = bytesOfBase64(text);
  if (canonical !== null) return canonical;
  const plain = text.replaceAll(/[\r\n]/g, "");
  if (!/^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(plain)) {
    const at = /^[A-Za-z0-9+/]*/.exec(plain)?.[0].length ?? 0;
    throw new EtcdError(3, `illegal base64 data at input byte ${at}`);
  }
  return Uint8Array.fromBase64(plain);
}
