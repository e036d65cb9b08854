/** Turns comments, types and signatures into the text of the library's reference. */
import type { ParamPattern, Span, TSType } from "oxc-parser";
import { textOf, type Item, type Module, type Signature } from "./source.ts";

export interface Doc {
  readonly paragraphs: readonly string[];
  readonly tags: readonly string[];
}

/** @throws {Error} that names the place, if the item has no description. */
export function docOf({ comment, place, name }: Item): Doc {
  const [text = "", ...tags] = comment
    .replace("@deprecated", "**Deprecated.**")
    .split(/(?:^|\s)@(?=param|returns|throws)/);
  if (text === "") throw new Error(`${place}: ${name} is public, and needs a comment that describes it`);
  return { paragraphs: text.trim().split("\n\n").map(oneLine), tags: tags.map(oneLine) };
}

const oneLine = (text: string): string => text.replaceAll(/\s+/g, " ").trim();

export const code = (text: string): string => `\`${text}\``;

/** A tag of a comment as an item of a list. */
export function tagText(tag: string): string {
  const lowerFirst = (text: string): string =>
    text.replace(/^(?!Synod)[A-Z](?![A-Z])/, (letter) => letter.toLowerCase());
  const [, kind, first = "", rest = ""] = /^(\w+) (\S+) ?(.*)/.exec(tag) ?? [];
  if (kind === "param") return `- ${code(first)}: ${rest}`;
  if (kind === "returns") return `- **Returns** ${lowerFirst(`${first} ${rest}`)}`;
  if (!first.startsWith("{")) return `- **Throws** ${lowerFirst(`${first} ${rest}`)}`;
  return `- **Throws** ${first === "{Error}" ? `an error ${lowerFirst(rest)}` : rest}`;
}

/** A comment as a `//` comment in a block of code. Its tags become words. */
export const noteText = (comment: string): string =>
  `// ${oneLine(comment)}`
    .replaceAll(/@returns (\w)/g, (_, letter: string) => `Returns ${letter.toLowerCase()}`)
    .replaceAll(/@throws(?: \{\w+\})?/g, "Throws")
    .replaceAll(/@param (\w+)/g, "`$1`:");

/** Splits a description that ends with `Default: X.` or, as in the HTTP API, with `By default X.` */
export function withDefault(description: string): { readonly meaning: string; readonly value: string } {
  const [, meaning = description, value = "none"] = /^(.*) (?:Default:|By default) (.*)\.$/.exec(description) ?? [];
  return { meaning, value: value.replace(/^`?(\d[\d,.]*|true|false)`?$/, (_, plain: string) => code(plain)) };
}

/** A type on one line, without comments, and without the modifiers that only the compiler needs. */
export const typeText = (module: Module, type: Span): string =>
  oneLine(textOf(module, type).replaceAll(/\/\*\*.*?\*\/|\/\/.*?\n/gs, ""))
    .replaceAll(/\breadonly |globalThis\.| & Untyped<[^>]*>|(?<=^|= )\| /g, "")
    .replaceAll(/(\?: [^;{}]*) \| undefined/g, "$1")
    .replaceAll(/\bUnchecked\b/g, "any")
    .replaceAll(/Readonly<(Record<string, \w+>)>/g, "$1")
    .replaceAll(/(?<=[(<]) |,? (?=[)])|(?<!=) (?=>)|;(?= \})/g, "");

export interface Parameter {
  readonly name: string;
  readonly type: TSType | undefined;
  readonly text: string;
}

/** The parameters that a user passes. The source calls options `given` until it has validated them. */
export const parametersOf = (module: Module, { params }: Signature): readonly Parameter[] =>
  params
    .filter((pattern) => !/^(\.{3})?_/.test(textOf(module, pattern)))
    .map((pattern) => parameterOf(module, pattern));

function parameterOf(module: Module, pattern: ParamPattern): Parameter {
  const target = pattern.type === "AssignmentPattern" ? pattern.left : pattern;
  if (target.type !== "Identifier") throw new Error(`${module.path}: ${textOf(module, pattern)} needs a plain name`);
  const name = target.name === "given" ? "options" : target.name;
  // The parser's types do not allow for the annotations of parameters.
  const { typeAnnotation, optional } = target as {
    typeAnnotation?: { typeAnnotation: TSType } | null;
    optional?: boolean;
  };
  const type = typeAnnotation?.typeAnnotation;
  if (type === undefined) return { name, type, text: textOf(module, pattern) };
  return {
    name,
    type,
    text: `${name}${optional === true || target !== pattern ? "?" : ""}: ${typeText(module, type)}`,
  };
}

export function signatureText(module: Module, title: string, signature: Signature): string {
  const { typeParameters, returnType } = signature;
  const start = `${title}${typeParameters ? typeText(module, typeParameters) : ""}(`;
  const end = `)${returnType ? `: ${typeText(module, returnType.typeAnnotation)}` : ""}`;
  const parameters = parametersOf(module, signature).map(({ text }) => text);
  const line = start + parameters.join(", ") + end;
  return line.length <= 110 ? line : [start, ...parameters.map((one) => `  ${one},`), end].join("\n");
}

export const table = (rows: readonly (readonly string[])[]): string =>
  rows
    .map((row) => `| ${row.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`)
    .toSpliced(1, 0, `|${"---|".repeat(rows[0]?.length ?? 0)}`)
    .join("\n");

/** Not `ts`, because the test of the manual compiles those blocks. */
export const block = (text: string): string => `\`\`\`typescript\n${text}\n\`\`\``;

/** The anchor that GitHub gives to a heading. */
export const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, "")
    .replaceAll(" ", "-");
