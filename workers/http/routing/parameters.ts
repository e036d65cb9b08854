/**
 * Query parameters. Each is declared once, with its name, schema and parser. Routes list the parameters that they
 * accept, and `query.ts` reads them. Pure.
 */
import { textOf } from "../../../src/support/bytes.ts";
import { Problem } from "../responses/problems.ts";

type Bytes = Uint8Array<ArrayBuffer>;

export interface Parameter<T> {
  readonly name: string;
  /** One sentence without a full stop, for the API description. */
  readonly about: string;
  /** The accepted values, as JSON Schema. */
  readonly schema: Readonly<Record<string, unknown>>;
  /** The parameter may appear several times in a query. */
  readonly repeatable?: true;
  /** Raises the limit on the length of the whole query, for the routes that have this parameter. */
  readonly queryCharacters?: number;
  /** @throws {Problem} if the value is invalid. */
  readonly read: (bytes: Bytes) => T;
}

export const invalidQuery = (detail: string): Problem => new Problem("invalid-query", detail);

/** Numbers have at most 16 digits. A longer text is refused without parsing it. */
const numberCharacters = 16;

function textIn(name: string, bytes: Bytes, atMost: number): string {
  const text = textOf(bytes);
  if (text === null) throw invalidQuery(`${name} must be text, but its bytes are not UTF-8`);
  if (text.length <= atMost) return text;
  throw invalidQuery(`${name} must be text of at most ${atMost} characters`);
}

/** A parameter whose bytes need not be text, such as a key or a prefix. */
export const bytesParameter = (name: string, about: string): Parameter<Bytes> => ({
  name,
  about,
  schema: { type: "string" },
  read: (bytes) => bytes,
});

export const textParameter = (name: string, about: string, atMost: number): Parameter<string> => ({
  name,
  about,
  schema: { type: "string", maxLength: atMost },
  read: (bytes) => textIn(name, bytes, atMost),
});

/** A text parameter with its own parser. @param understood throws a `Problem` if the text is invalid. */
export const parsedParameter = <T>(
  { name, about, schema, read }: Parameter<string>,
  understood: (text: string) => T,
): Parameter<T> => ({ name, about, schema, read: (bytes) => understood(read(bytes)) });

export const repeatable = <T>(parameter: Parameter<T>): Parameter<T> => ({ ...parameter, repeatable: true });

export function wholeParameter(
  name: string,
  about: string,
  low: number,
  high: number = Number.MAX_SAFE_INTEGER,
  unit?: string,
  note = "",
): Parameter<number> {
  return {
    name,
    about,
    schema: { type: "integer", minimum: low, maximum: high },
    read(bytes) {
      const text = bytes.length > numberCharacters ? "" : (textOf(bytes) ?? "");
      const value = Number(text);
      if (/^(0|[1-9][0-9]*)$/.test(text) && Number.isSafeInteger(value) && value >= low && value <= high) return value;
      throw invalidQuery(`${name} must be a whole number${unit ? ` of ${unit}` : ""} from ${low} to ${high}${note}`);
    },
  };
}

export const secondsParameter = (name: string, about: string, low: number, high?: number): Parameter<number> =>
  wholeParameter(name, about, low, high, "seconds");

export const flagParameter = (name: string, about: string): Parameter<boolean> => ({
  name,
  about,
  schema: { type: "boolean" },
  read(bytes) {
    const text = textOf(bytes);
    if (text === "true" || text === "false") return text === "true";
    throw invalidQuery(`${name} must be true or false`);
  },
});

export const choiceParameter = <const Choice extends string>(
  name: string,
  about: string,
  choices: readonly Choice[],
): Parameter<Choice> => ({
  name,
  about,
  schema: { type: "string", enum: choices },
  read(bytes) {
    const text = textOf(bytes);
    const choice = choices.find((one) => one === text);
    if (choice !== undefined) return choice;
    throw invalidQuery(`${name} must be one of ${choices.join(", ")}`);
  },
});

/** Like `choiceParameter`, but accepts any letter case. @param choices in lower case. */
export function caselessChoiceParameter<const Choice extends string>(
  name: string,
  about: string,
  choices: readonly Choice[],
): Parameter<Choice> {
  const parameter = choiceParameter(name, about, choices);
  const read: Parameter<Choice>["read"] = (bytes) =>
    choices.find((one) => one === textOf(bytes)?.toLowerCase()) ?? parameter.read(bytes);
  return { ...parameter, read };
}
