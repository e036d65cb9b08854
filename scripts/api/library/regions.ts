/**
 * Makes the library's part of each reference from its types and comments. A method gets its signature, its first sentence,
 * its errors and its options. The editor shows the rest of its comment.
 * Fails if a public method or option has no comment, or if a function or a method is missing from `contents.ts`.
 */
import { join } from "node:path";
import { leftToEditor, modulePaths, sections, type Entry, type Section } from "./contents.ts";
import { fieldsText, optionList } from "./members.ts";
import { distinct, exportsOf, forgetModules, lookUp, membersOf, membersOfType, moduleAt, textOf } from "./source.ts";
import type { Declaration, Item, Member, Module, Signature } from "./source.ts";
import { anchorOf, block, code, docOf, firstSentence, parametersOf, signatureText, typeText } from "./text.ts";

/** The page that is being written, and where the earlier entries have described their options. */
interface Position {
  readonly page: string;
  /** By the option's place in the source. */
  readonly homes: Map<string, { readonly page: string; readonly title: string }>;
}

const isMethod = ({ signatures }: Item): boolean => signatures.length > 0;

const entryText = (title: string, blocks: readonly string[]): string =>
  [`### ${code(title)}`, ...blocks.filter((one) => one !== "")].join("\n\n");

/** The options of all overloads. An option that only one overload requires is optional. */
function optionsOf(module: Module, signatures: readonly Signature[]): readonly Member[] {
  const overloads = signatures
    .toReversed()
    .flatMap((one) => parametersOf(module, one).find(({ name }) => name === "options")?.type ?? [])
    .map((type) => membersOfType(module, type).filter(({ owner }) => owner !== "Unbounded"));
  const isOptional = ({ name }: Member): boolean =>
    overloads.some((options) => options.find((one) => one.name === name)?.isOptional ?? true);

  // client.md names `signal` for all methods.
  return distinct(overloads.flat())
    .filter(({ owner }) => owner !== "CallOptions")
    .map((one) => ({ ...one, isOptional: isOptional(one) }));
}

/** The first entry that has an option describes it, and later ones link there. A required option is always shown. */
function optionBlocks({ page, homes }: Position, title: string, options: readonly Member[]): readonly string[] {
  const own: Member[] = [];
  const links: string[] = [];
  for (const option of options) {
    const home = option.isOptional ? homes.get(option.place) : undefined;
    if (home === undefined) own.push(option);
    else links.push(`[${code(option.name)}](${home.page === page ? "" : `${home.page}.md`}#${anchorOf(home.title)})`);
  }
  for (const { place } of own) homes.set(place, { page, title });

  const label = own.length > 0 ? "Further options" : "Options";
  return [optionList(own), links.length > 0 ? `${label}: ${links.join(", ")}.` : ""];
}

function methodText(position: Position, title: string, item: Item): string {
  const { module } = item;
  const { text, errors } = docOf(item);
  // An overload that takes a job as its options exists only for the compiler.
  const signatures = item.signatures.filter((one) => parametersOf(module, one).at(-1)?.name !== "job");
  const calls = new Set(signatures.map((one) => code(signatureText(module, title, one))));
  // client.md names `invalid-argument` for all methods.
  const particular = errors.filter((one) => one !== "invalid-argument");
  const thrown = particular.length === 0 ? "" : ` Errors: ${particular.map(code).join(", ")}.`;

  return entryText(title, [
    ...calls,
    firstSentence(text) + thrown,
    ...optionBlocks(position, title, optionsOf(module, signatures)),
  ]);
}

/** The definition of a type alias. Keeps the lines of a union whose cases have comments. */
function aliasBlock({ module, node }: Declaration): string {
  const source = textOf(module, node).replaceAll("readonly ", "");
  return block(source.includes("/**") ? source : typeText(module, node));
}

/** client.md says once that `await using` works, so the methods with a symbol for a name get no entry. */
const hasEntry = (member: Member): boolean => isMethod(member) && !member.name.startsWith("[");

const methodTitle = ({ name, isStatic }: Member, type: string, receiver: string): string =>
  name === "constructor" ? `new ${type}` : `${isStatic ? type : receiver}.${name}`;

function membersShown(declaration: Declaration, { without, membersFrom }: Entry): readonly Member[] {
  const { module } = declaration;
  const all = membersOf(membersFrom === undefined ? declaration : required(module, membersFrom));
  const leftOut = without === undefined ? [] : membersOf(required(module, without));
  return all.filter(({ name, comment }) => !leftOut.some((one) => one.name === name && one.comment === comment));
}

/** A function, or a type with its fields and then its methods. */
function declarationTexts(position: Position, declaration: Declaration, entry: Entry): readonly string[] {
  const { name, comment, type } = declaration;
  if (isMethod(declaration)) return [methodText(position, name, declaration)];

  const title = name === "handler" ? "export default" : name;
  const summary = comment === "" ? "" : firstSentence(docOf(declaration).text);
  if (type !== undefined && entry.membersFrom === undefined)
    return [entryText(title, [summary, aliasBlock(declaration)])];

  const members = membersShown(declaration, entry);
  const fields = members.filter((one) => !isMethod(one));
  if (entry.fields === "options") for (const { place } of fields) position.homes.set(place, { ...position, title });

  // The package exports classes such as `Entry` only as types, so their constructors have no comment for users.
  const methods = members.filter((one) => hasEntry(one) && (one.name !== "constructor" || one.comment !== ""));
  const methodTexts = methods.map((one) =>
    methodText(position, methodTitle(one, name, entry.as ?? name.toLowerCase()), one),
  );
  return [entryText(title, [summary, fieldsText(fields, entry.fields)]), ...methodTexts];
}

/** Also finds a type that a module does not export, if the module of an exported type or member has it. */
function required(module: Module, name: string): Declaration {
  const exported = lookUp(module, name);
  if (exported !== undefined) return exported;

  const items = exportsOf(module).flatMap((one) => [one, ...membersOf(one)]);
  const found = [...new Set(items.map((one) => one.module))].flatMap((one) => lookUp(one, name) ?? [])[0];
  if (found === undefined)
    throw new Error(`${module.path} has no ${name}, which scripts/api/library/contents.ts lists`);
  return found;
}

/** @throws {Error} if a module exports a function, a class or a method that no entry shows. */
function checkComplete(exported: readonly Declaration[], shown: readonly Item[]): void {
  const places = new Set(shown.map(({ place }) => place));
  for (const declaration of exported.filter(({ name }) => !leftToEditor.includes(name))) {
    const isValue = !declaration.node.type.startsWith("TS") || isMethod(declaration);
    const methods = membersOf(declaration).filter((one) => hasEntry(one) && one.name !== "constructor");
    // A base class such as `Store` needs no entry, if its subclass shows its methods.
    const wanted: readonly Item[] = isValue && methods.length === 0 ? [declaration] : methods;
    const missing = wanted.find(({ place }) => !places.has(place));
    if (missing === undefined) continue;

    const name = missing === declaration ? missing.name : `${declaration.name}.${missing.name}`;
    throw new Error(`${missing.place}: add ${name} to scripts/api/library/contents.ts`);
  }
}

/**
 * @param generated the new text of generated modules, by their paths below `root`. The files may still be stale.
 * @returns the text of each section of `contents.ts`, by its name.
 */
export function libraryRegions(root: string, generated: Readonly<Record<string, string>>): ReadonlyMap<string, string> {
  forgetModules();
  for (const [path, text] of Object.entries(generated)) moduleAt(join(root, path), text);
  const moduleNamed = (name: Section["module"] = "synod"): Module => moduleAt(join(root, modulePaths[name]));

  const client = required(moduleNamed(), "Synod");
  const clientMethods = new Map(membersOf(client).map((one) => [`synod.${one.name}`, one]));
  const homes: Position["homes"] = new Map();
  const shown: Item[] = [client];

  function textsOf({ page, module }: Section, entry: Entry): readonly string[] {
    const method = clientMethods.get(entry.name);
    if (method !== undefined) {
      shown.push(method);
      return [methodText({ page, homes }, methodTitle(method, "Synod", "synod"), method)];
    }

    const declaration = required(moduleNamed(module), entry.name);
    shown.push(declaration, ...membersOf(declaration));
    return declarationTexts({ page, homes }, declaration, entry);
  }

  const regions = sections.map((section) => {
    const texts = section.entries.flatMap((one) => textsOf(section, typeof one === "string" ? { name: one } : one));
    return [section.name, texts.join("\n\n")] as const;
  });
  const exported = Object.values(modulePaths).flatMap((path) => exportsOf(moduleAt(join(root, path))));
  checkComplete(exported, shown);
  return new Map(regions);
}

/** @throws {Error} if a line names a section that does not exist, or has no `<!-- end -->` after it. */
export const withLibrary = (regions: ReadonlyMap<string, string>, page: string): string =>
  page.replaceAll(
    /^(<!-- generated: library (.*) -->)\n(?:(?!<!--).*\n)*(<!-- end -->)?/gm,
    (_, marker: string, name: string, end: string | undefined) => {
      const text = regions.get(name);
      if (text === undefined) throw new Error(`${marker} names no section of scripts/api/library/contents.ts`);
      if (end === undefined) throw new Error(`${marker} has no <!-- end -->`);
      return `${marker}\n${text}\n\n${end}`;
    },
  );
