/**
 * Writes docs/reference/library.md and the pages in docs/reference/library from the types and comments of the library.
 * Fails if a public method or option has no comment, or if a function, a class or a method of the client is missing from
 * `contents.ts`.
 */
import { join } from "node:path";
import { commonOptions, entryHead, jsonTypes, modulePaths, pageHead, sections, shownAs } from "./contents.ts";
import type { Entry, Section } from "./contents.ts";
import { addressesIn, withAddresses, type Page } from "./links.ts";
import { linkRepeatedDescriptions } from "./repeats.ts";
import { distinct, exportsOf, forgetModules, lookUp, membersOf, membersOfType, moduleAt, textOf } from "./source.ts";
import type { Declaration, Item, Member, Module } from "./source.ts";
import { anchorOf, block, code, docOf, noteText, parametersOf, signatureText, table, tagText } from "./text.ts";
import { typeText, withDefault } from "./text.ts";

/** Relative to the repository. The generator owns every page in it. */
export const libraryFolder = "docs/reference/library";

/** A heading with its paragraphs, tables and code. */
interface Part {
  readonly title: string;
  readonly blocks: string[];
  /** The declarations that the part names, by their places. */
  readonly mentioned: Map<string, Declaration>;
}

interface FilledSection extends Section {
  readonly parts: readonly Part[];
}

/** Types that only serve the compiler. A definition that uses them, or has a condition, would not help a reader. */
const forCompiler = /\b(Buildable|Unchecked|extends|in keyof)\b/;

const isGenerated = ({ module }: Item): boolean => module.path.endsWith("json-types.ts");
/** OpenAPI describes the objects of the HTTP API. A short list of values, such as the states of a job, stays in the reference. */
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
  // library.md names `signal` for all methods.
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
  return [`## ${code(title)}`, ...blocks, types].filter((one) => one !== "").join("\n\n");
}

/** The parts of the entries in `contents.ts`. */
function listedSections(homes: Homes, moduleNamed: (name: Section["module"]) => Module): readonly FilledSection[] {
  const client = required(moduleNamed("synod"), "Synod");
  const methods = new Map(membersOf(client).map((one) => [`synod.${one.name}`, one]));
  homes.set(client.place, "new-synod");

  const listed = sections.map((section) => {
    const parts = section.entries.flatMap((given) => {
      const entry = typeof given === "string" ? { name: given } : given;
      const method = methods.get(entry.name);
      methods.delete(entry.name);
      if (method !== undefined) return methodPart(homes, methodTitle(method, "Synod", "synod"), method);
      const declaration = required(moduleNamed(section.module), entry.name);
      homes.set(declaration.place, anchorOf(entry.name));
      return partsOf(homes, declaration, entry, true);
    });
    return { ...section, parts };
  });

  for (const [name, { place }] of methods) throw new Error(`${place}: add ${name} to scripts/api/library/contents.ts`);
  return listed;
}

/** Adds each unlisted type to the first section that mentions it, or else to the first section of its module. */
function withFurtherTypes(
  homes: Homes,
  listed: readonly FilledSection[],
  moduleNamed: (name: Section["module"]) => Module,
): readonly FilledSection[] {
  const titles = new Set(listed.flatMap((one) => [one, ...one.parts]).map(({ title }) => anchorOf(title)));
  const withTypes = (section: FilledSection, wanted: readonly Declaration[]): FilledSection => ({
    ...section,
    parts: [...section.parts, ...furtherParts(homes, wanted, titles)],
  });
  const mentionedIn = ({ parts }: FilledSection): readonly Declaration[] =>
    parts.flatMap(({ mentioned }) => [...mentioned.values()]);

  return listed
    .map((section) => withTypes(section, mentionedIn(section)))
    .map((section) => withTypes(section, exportsOf(moduleNamed(section.module))));
}

/** The names of the options that the tables of a part describe. */
const optionNames = ({ blocks }: Part): readonly string[] =>
  blocks.filter((one) => one.startsWith("| Option |")).flatMap((one) => one.match(/(?<=^\| )`[^`]+`/gm) ?? []);

/** The row of a page in the table of library.md, which names everything that the page describes. */
function indexRow({ page, title, parts }: FilledSection): readonly string[] {
  const linkTo = (part: Part): string => `[${code(part.title)}](library/${page}.md#${anchorOf(part.title)})`;
  const isType = (part: Part): boolean => /^[A-Z][^.]*$/.test(part.title);
  const lists = [
    parts.filter((part) => !isType(part)).map(linkTo),
    parts.filter(isType).map(linkTo),
    [...new Set(parts.flatMap(optionNames))].toSorted(),
  ];
  return [`[${title}](library/${page}.md)`, ...lists.map((names) => names.join(", ") || "none")];
}

function entryText(filled: readonly FilledSection[]): string {
  const index = table([["Page", "Functions and methods", "Types", "Options"], ...filled.map(indexRow)]);
  return `${[entryHead, index, `## ${jsonTypes.title}`, jsonTypes.introduction].join("\n\n")}\n`;
}

function pageOf(homes: Homes, { page, title, introduction, parts }: FilledSection): Page {
  const blocks = [pageHead(title), introduction, ...parts.map((part) => partText(homes, part))];
  return { name: page, title, text: `${blocks.join("\n\n")}\n` };
}

/**
 * @param generated the new text of generated modules, by their paths below `root`. The files may still be stale.
 * @returns the text of each page, by its path below `root`.
 */
export function libraryPages(root: string, generated: Readonly<Record<string, string>>): ReadonlyMap<string, string> {
  forgetModules();
  for (const [path, text] of Object.entries(generated)) moduleAt(join(root, path), text);
  const moduleNamed = (name: Section["module"]): Module => moduleAt(join(root, modulePaths[name]));

  const homes: Homes = new Map();
  const filled = withFurtherTypes(homes, listedSections(homes, moduleNamed), moduleNamed);
  const pages = linkRepeatedDescriptions(filled.map((section) => pageOf(homes, section)));

  // Until here, each link has only an anchor, because the page of its target may not have been known.
  const jsonAnchor = anchorOf(jsonTypes.title);
  const addresses = new Map([...addressesIn(pages, ""), [jsonAnchor, `../library.md#${jsonAnchor}`]]);
  return new Map([
    [`${libraryFolder}.md`, withAddresses(entryText(filled), addressesIn(pages, "library/"))],
    ...pages.map(({ name, text }) => [`${libraryFolder}/${name}.md`, withAddresses(text, addresses)] as const),
  ]);
}
