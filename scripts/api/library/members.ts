/** The options of a method and the fields of a type, as lists. Pure. */
import type { Entry } from "./contents.ts";
import { membersOfType, type Item, type Member } from "./source.ts";
import { code, docOf, firstSentence, typeText } from "./text.ts";

const isGenerated = ({ module }: Item): boolean => module.path.endsWith("json-types.ts");

function typeOf({ module, type, isOptional }: Member): string {
  if (type === undefined) return "string";

  const text = typeText(module, type).replace(/^\((.*)\) \| undefined$/, "$1");
  return isOptional ? text.replace(/ \| undefined$/, "") : text;
}

/** An object whose fields all have comments gets a nested item for each field. */
function optionItems(member: Member): readonly string[] {
  const inner = isGenerated(member) ? membersOfType(member.module, member.type) : [];
  const fields = inner.every(({ comment }) => comment !== "") ? inner : [];
  const type = code(fields.length > 0 ? "object" : typeOf(member)) + (member.isOptional ? "" : ", required");

  const nested = fields.flatMap(optionItems).map((item) => `  ${item}`);
  return [`- ${code(member.name)} (${type}): ${docOf(member).text}`, ...nested];
}

/** The required options come first. */
export const optionList = (options: readonly Member[]): string =>
  options
    .toSorted((a, b) => Number(a.isOptional) - Number(b.isOptional))
    .flatMap(optionItems)
    .join("\n");

/** @throws {Error} that names the place, if a field that the library declares has no comment. */
export function fieldsText(fields: readonly Member[], style: Entry["fields"]): string {
  for (const field of fields.filter((one) => !isGenerated(one))) docOf(field);
  if (fields.length === 0) return "";
  if (style === "options") return optionList(fields);

  const nameOf = ({ name, isOptional }: Member): string => code(isOptional ? `${name}?` : name);
  if (style === undefined) return `Fields: ${fields.map(nameOf).join(", ")}.`;

  return fields.map((one) => `- ${nameOf(one)} (${code(typeOf(one))}): ${firstSentence(docOf(one).text)}`).join("\n");
}
