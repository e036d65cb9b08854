/**
 * Writes docs/reference/library.md from the types and comments of the library. Fails if a public method or option has no
 * comment, or if a function, a class or a method of the client is missing from `contents.ts`.
 */
import { join } from "node:path";
import { commonOptions, head, jsonTypes, modulePaths, sections, shownAs, type Entry } from "./contents.ts";
import { linkRepeatedDescriptions } from "./repeats.ts";
import { distinct, exportsOf, forgetModules, lookUp, membersOf, membersOfType, moduleAt, textOf } from "./source.ts";
import type { Declaration, Item, Member, Module } from "./source.ts";
import { anchorOf, block, code, docOf, noteText, parametersOf, signatureText, table, tagText } from "./text.ts";
import { typeText, withDefault } from "./text.ts";

/** A heading with its paragraphs, tables and code. */
interface Part {
  readonly title: string;
  readonly blocks: string[];
  /** The declarations that the part names, by their places. */
  readonly mentioned: Map<string, Declaration>;
}

/** Types that only serve the compiler. A definition that uses them, or has a condition, would not help a reader. */
const forCompiler = /\b(Buildable|Unchecked|extends|in keyof)\b/;

const isGenerated = ({ module }: Item): boolean => module.path.endsWith("json-types.ts");
/** OpenAPI describes the objects of the HTTP API. A short list of values, such as the states of a job, stays on the page. */
const isJsonObject = (one: Declaration): boolean => isGenerated(one) && textOf(one.module, one.node).includes("{");
/** Such a type exists only for released programs, and the editor names its successor. */
const isDeprecated = ({ comment }: Item): boolean => comment.includes("@deprecated");
const isMethod = ({ signatures }: Item): boolean => signatures.length > 0;
const newPart = (title: string): Part => ({ title, blocks: [], mentioned: new Map() });

/** The anchor of the part that describes a declaration or an option, by its place. */
type Homes = Map<string, string>;

/** Notes the declarations that a piece of code names. @returns the code. */
function mention({ mentioned }: Part, module: Module, text: string): string {
  for (const [name] of text.replaceAll(/\/\/.*|\/\*.*?\*\/|"[^"]*"/g, "").matchAll(/\b[A-Z]\w+/g)) {
    const found = lookUp(module, name);
    if (found !== undefined) mentioned.set(found.place, found);
  }
  return text;
}

function typeOf(part: Part, { module, type }: Member): string {
  if (type === undefined) return "string";
  return mention(part, module, typeText(module, type).replace(/^\((.*)\) \| undefined$/, "$1"));
}

/** The rows of an option. An object whose fields all have comments gets a further row for each field. */
function optionRows(part: Part, member: Member, prefix = ""): readonly (readonly string[])[] {
  const inner = isGenerated(member) ? membersOfType(member.module, member.type) : [];
  const fields = inner.every(({ comment }) => comment !== "") ? inner : [];
  const type = fields.length > 0 ? "object" : typeOf(part, member);
  const { meaning, value } = withDefault(docOf(member).paragraphs.join(" "));
  const name = prefix + member.name;
  return [
    [
      code(name),
      code(member.isOptional ? type.replace(/ \| undefined$/, "") : type),
      member.isOptional ? value : "required",
      meaning,
    ],
    ...fields.flatMap((field) => optionRows(part, field, `${name}.`)),
  ];
}

function optionTable(part: Part, options: readonly Member[]): string {
  const sorted = options.toSorted((a, b) => Number(a.isOptional) - Number(b.isOptional));
  return table([["Option", "Type", "Default", "Meaning"], ...sorted.flatMap((one) => optionRows(part, one))]);
}

function methodPart(homes: Homes, title: string, item: Item): Part {
  const { module } = item;
  const part = newPart(title);
  const { paragraphs, tags } = docOf(item);
  // An overload that takes a job as its options exists only for the compiler.
  const signatures = item.signatures.filter((one) => parametersOf(module, one).at(-1)?.name !== "job");
  const lines = signatures.map((one) => mention(part, module, signatureText(module, title, one)));
  part.blocks.push(block(lines.join("\n")), ...paragraphs, tags.map(tagText).join("\n"));
  const types = signatures
    .toReversed()
    .flatMap((one) => parametersOf(module, one).find(({ name }) => name === "options")?.type ?? []);
  const options = distinct(
    types.flatMap((type) => membersOfType(module, type).filter(({ owner }) => owner !== "Unbounded")),
  );
  // The first method that has an option describes it, and later ones link there. A required option is always shown.
  const homeOf = ({ owner, place, isOptional }: Member): string | undefined =>
    commonOptions.includes(owner) ? anchorOf(owner) : isOptional ? homes.get(`option ${place}`) : undefined;
  const own = options.filter((one) => homeOf(one) === undefined);
  // The head of the page names `signal` for all methods.
  const linked = options.filter((one) => !own.includes(one) && one.owner !== "CallOptions");
  const links = linked.map((one) => `[${code(one.name)}](#${homeOf(one)})`);
  for (const { place } of own) homes.set(`option ${place}`, anchorOf(title));
  // The table describes the types of the options, so they need no link and no entry of their own.
  for (const type of types) {
    for (const [name] of typeText(module, type).matchAll(/\b[A-Z]\w+(?![\w[])/g)) {
      const place = lookUp(module, name)?.place ?? "";
      part.mentioned.delete(place);
      if (!homes.has(place) && !commonOptions.includes(name)) homes.set(place, anchorOf(title));
    }
  }
  // An option that only one overload requires is optional.
  const isOptional = ({ name }: Member): boolean =>
    types.some((type) => membersOfType(module, type).find((one) => one.name === name)?.isOptional ?? true);
  if (own.length > 0)
    part.blocks.push(
      optionTable(
        part,
        own.map((one) => ({ ...one, isOptional: isOptional(one) })),
      ),
    );
  if (links.length > 0) part.blocks.push(`${own.length > 0 ? "Further options" : "Options"}: ${links.join(", ")}.`);
  return part;
}

/** An object type as code, for types whose fields do not all have comments. */
function shapeOf(part: Part, members: readonly Member[], indent = ""): string {
  const lines = members.map((member) => {
    const { module, name, isOptional, comment, type } = member;
    const list = type?.type === "TSTypeOperator" ? type.typeAnnotation : type;
    const element = list?.type === "TSArrayType" ? list.elementType : list;
    const isNested = element?.type === "TSTypeLiteral" && textOf(module, element).includes("/**");
    const text = isNested
      ? shapeOf(part, membersOfType(module, element), `${indent}  `) + (element === list ? "" : "[]")
      : typeOf(part, member).replace(/ \| undefined$/, "");
    const line = `${indent}  ${name}${isOptional ? "?" : ""}: ${text};`;
    if (comment === "") return line;
    const note = noteText(comment);
    return isNested || line.length + note.length > 110 ? `${indent}  ${note}\n${line}` : `${line} ${note}`;
  });
  return ["{", ...lines, `${indent}}`].join("\n");
}

function fieldsBlock(part: Part, fields: readonly Member[], entry: Entry): string {
  if (entry.isInput === true) return optionTable(part, fields);
  if (fields.some(({ comment }) => comment === "")) return block(shapeOf(part, fields));
  const rows = fields.map((one) => [
    code(one.name + (one.isOptional ? "?" : "")),
    code(typeOf(part, one).replace(/ \| undefined$/, (end) => (one.isOptional ? "" : end))),
    docOf(one).paragraphs.join(" "),
  ]);
  return table([["Field", "Type", "Meaning"], ...rows]);
}

/** The definition of a type alias. Keeps the lines of a union whose cases have comments. */
function aliasBlock(part: Part, { module, node, type }: Declaration): string {
  if (type === undefined || forCompiler.test(typeText(module, type))) return "";
  const source = textOf(module, node).replaceAll("readonly ", "");
  return block(mention(part, module, source.includes("/**") ? source : typeText(module, node)));
}

function methodTitle({ name, isStatic }: Member, type: string, receiver: string): string {
  if (name === "constructor") return `new ${type}`;
  return `${isStatic ? type : receiver}${name.startsWith("[") ? "" : "."}${name}`;
}

/** @param isListed whether the entry is in `contents.ts`. Each method then gets its own part. */
function partsOf(homes: Homes, declaration: Declaration, entry: Entry, isListed: boolean): readonly Part[] {
  const { name, module, comment, type } = declaration;
  if (isMethod(declaration)) return [methodPart(homes, name, declaration)];
  const part = newPart(name === "handler" ? "export default" : name);
  if (comment !== "") part.blocks.push(...docOf(declaration).paragraphs);
  if (type !== undefined && entry.membersFrom === undefined) {
    part.blocks.push(aliasBlock(part, declaration));
    return [part];
  }
  const named = (other: string | undefined): readonly Member[] | undefined =>
    other === undefined ? undefined : membersOf(required(module, other));
  const isLeftOut = (member: Member): boolean =>
    named(entry.without)?.some((one) => one.name === member.name && one.comment === member.comment) === true;
  const members = (named(entry.membersFrom) ?? membersOf(declaration)).filter((one) => !isLeftOut(one));
  const fields = members.filter((one) => !isMethod(one));
  if (isListed) for (const field of fields.filter((one) => !isGenerated(one))) docOf(field);
  if (fields.length > 0) part.blocks.push(fieldsBlock(part, fields, entry));
  // The package exports classes such as `Entry` only as types, so their constructors have no comment for users.
  const methods = members.filter((one) => isMethod(one) && (one.name !== "constructor" || one.comment !== ""));
  if (isListed) {
    const titleOf = (one: Member): string => methodTitle(one, name, entry.as ?? name.toLowerCase());
    return [part, ...methods.map((one) => methodPart(homes, titleOf(one), one))];
  }
  const lines = methods.flatMap((one) => [
    ...(one.comment === "" ? [] : [noteText(one.comment)]),
    ...one.signatures.map((each) => signatureText(one.module, one.name, each)),
  ]);
  if (lines.length > 0) part.blocks.push(block(lines.join("\n")));
  return [part];
}

/** Also finds a type that a module does not export, if one of the exported types' modules declares or imports it. */
function required(module: Module, name: string): Declaration {
  const found = [module, ...exportsOf(module).map((one) => one.module)].flatMap((one) => lookUp(one, name) ?? [])[0];
  if (found === undefined)
    throw new Error(`${module.path} has no ${name}, which scripts/api/library/contents.ts lists`);
  return found;
}

/** The parts for the exported or mentioned types that `contents.ts` does not list, sorted by name. */
function furtherParts(homes: Homes, wanted: readonly Declaration[], titles: Set<string>): readonly Part[] {
  const parts: Part[] = [];
  const queue = [...wanted];
  for (const declaration of queue) {
    const { name, place, node } = declaration;
    if (homes.has(place) || ["Unchecked", "Options"].includes(name) || isDeprecated(declaration)) continue;
    const shown = shownAs[name] ?? (isJsonObject(declaration) ? jsonTypes.title : undefined);
    // Two modules may declare one name.
    const title = titles.has(anchorOf(name)) ? `${name} (${declaration.module.path.replace(/.*\/|\.ts$/g, "")})` : name;
    homes.set(place, anchorOf(shown ?? title));
    if (shown !== undefined) continue;
    if (!node.type.startsWith("TS") || isMethod(declaration))
      throw new Error(`${place}: add ${name} to scripts/api/library/contents.ts`);
    titles.add(anchorOf(title));
    for (const part of partsOf(homes, declaration, { name }, false)) {
      parts.push({ ...part, title });
      queue.push(...part.mentioned.values());
    }
  }
  return parts.toSorted((a, b) => a.title.localeCompare(b.title, "en"));
}

function partText(homes: Homes, { title, blocks, mentioned }: Part): string {
  const links = [...mentioned.values()].flatMap(({ name, place }) => {
    const home = homes.get(place);
    return home === undefined || home === anchorOf(title) ? [] : `[${code(name)}](#${home})`;
  });
  const types = links.length === 0 ? "" : `Types: ${links.join(", ")}.`;
  return [`### ${code(title)}`, ...blocks, types].filter((one) => one !== "").join("\n\n");
}

/** @param generated the new text of generated modules, by their paths below `root`. The files may still be stale. */
export function libraryPage(root: string, generated: Readonly<Record<string, string>>): string {
  forgetModules();
  for (const [path, text] of Object.entries(generated)) moduleAt(join(root, path), text);
  const moduleNamed = (name: keyof typeof modulePaths): Module => moduleAt(join(root, modulePaths[name]));
  const client = required(moduleNamed("synod"), "Synod");
  const methods = new Map(membersOf(client).map((one) => [`synod.${one.name}`, one]));
  const homes: Homes = new Map([[client.place, "new-synod"]]);
  const listed = sections.map(({ title, module, introduction, entries }) => {
    const parts = entries.flatMap((given) => {
      const entry = typeof given === "string" ? { name: given } : given;
      const method = methods.get(entry.name);
      methods.delete(entry.name);
      if (method !== undefined) return methodPart(homes, methodTitle(method, "Synod", "synod"), method);
      const declaration = required(moduleNamed(module), entry.name);
      homes.set(declaration.place, anchorOf(entry.name));
      return partsOf(homes, declaration, entry, true);
    });
    return { title, introduction, parts };
  });
  for (const [name, { place }] of methods) throw new Error(`${place}: add ${name} to scripts/api/library/contents.ts`);

  const parts = listed.flatMap((section) => section.parts);
  const exported = Object.values(modulePaths).flatMap((path) => exportsOf(moduleAt(join(root, path))));
  const wanted = [...parts.flatMap(({ mentioned }) => [...mentioned.values()]), ...exported];
  const further = furtherParts(homes, wanted, new Set([...listed, ...parts].map(({ title }) => anchorOf(title))));
  const introduction = "These are the remaining types of the library's arguments and results, sorted by name.";
  const all = [...listed, { ...jsonTypes, parts: [] }, { title: "Further types", introduction, parts: further }];
  const contents = all.map((section) => {
    const calls = section.parts.filter(
      ({ title, blocks }) => blocks[0]?.startsWith("```") && !title.includes("[") && /^[a-z]|\./.test(title),
    );
    const links = calls.map(({ title }) => `[${code(title)}](#${anchorOf(title)})`);
    return [`[${section.title}](#${anchorOf(section.title)})`, links.join(", ") || "none"];
  });
  const texts = all.flatMap((one) => [
    `## ${one.title}`,
    one.introduction,
    ...one.parts.map((part) => partText(homes, part)),
  ]);
  const page = [head, table([["Section", "Functions and methods"], ...contents]), ...texts].join("\n\n");
  return `${linkRepeatedDescriptions(page)}\n`;
}
