/** Turns comments, types and signatures into the text of the library's reference. */
import type { ParamPattern, Span, TSType } from "oxc-parser";
import { textOf, type Item, type Module, type Signature } from "./source.ts";

interface Doc {
  /** The description without its tags, on one line. */
  readonly text: string;
  /** The error codes that the tags `@throws` name. */
  readonly errors: readonly string[];
}

/** In `@throws {SynodError} ...`, a code comes first, or is one of a series, or follows "or" and has its own "if". */
const errorCode = /(?<=\} (?:`[a-z-]+`(?:, | or ))*`)[a-z-]+(?=`)|(?<=, or `)[a-z-]+(?=` if )/g;

/** @throws {Error} that names the place, if the item has no description. */
export function docOf({ comment, place, name }: Item): Doc {
  const [text = "", ...tags] = comment.replace("@deprecated", "Deprecated:").split(/(?:^|\s)@(?=param|returns|throws)/);
  if (text === "") throw new Error(`${place}: ${name} is public, and needs a comment that describes it`);

  const errors = tags.filter((tag) => tag.startsWith("throws")).flatMap((tag) => oneLine(tag).match(errorCode) ?? []);
  return { text: oneLine(text), errors: [...new Set(errors)] };
}

export const firstSentence = (text: string): string => text.replace(/(?<=\.) [A-Z`*].*/, "");

const oneLine = (text: string): string => text.replaceAll(/\s+/g, " ").trim();

export const code = (text: string): string => `\`${text}\``;

/** A type on one line, without comments, and without the modifiers that only the compiler needs. */
export const typeText = (module: Module, type: Span): string =>
  oneLine(textOf(module, type).replaceAll(/\/\*\*.*?\*\/|\/\/.*?\n/gs, ""))
    .replaceAll(/\breadonly |globalThis\.| & Untyped<[^>]*>|(?<=^|= )\| /g, "")
    .replaceAll(/(\?: [^;{}]*) \| undefined/g, "$1")
    .replaceAll(/\bUnchecked\b/g, "any")
    .replaceAll(/Readonly<(Record<string, \w+>)>/g, "$1")
    .replaceAll(/(?<=[(<]) |,? (?=[)])|(?<!=) (?=>)|;(?= \})/g, "");

interface Parameter {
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

/** Leaves out the type of `options`, because a list of them follows. */
export function signatureText(module: Module, title: string, signature: Signature): string {
  const { typeParameters, returnType } = signature;
  const generics = typeParameters ? typeText(module, typeParameters) : "";
  const parameters = parametersOf(module, signature).map(({ name, text }) =>
    name === "options" ? text.replace(/:.*/, "") : text,
  );
  const result = returnType ? `: ${typeText(module, returnType.typeAnnotation)}` : "";
  return `${title}${generics}(${parameters.join(", ")})${result}`;
}

/** Not `ts`, because the test of the manual compiles those blocks. */
export const block = (text: string): string => `\`\`\`typescript\n${text}\n\`\`\``;

/** The anchor that GitHub gives to a heading. */
export const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, "")
    .replaceAll(" ", "-");
