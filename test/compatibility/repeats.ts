/**
 * Finds the tests of a release that a later version has too, so that each of them runs once. Two tests are
 * the same if their code and their table of cases are, apart from title, comments and layout. Their helpers may differ,
 * which only `--all` would notice.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseSync, Visitor, type Node } from "oxc-parser";
import { sourcesOf, testFilesOf } from "./selection.ts";

interface Test {
  /** The position in the file at which the word `it` or `test` ends. */
  readonly wordEnd: number;
  readonly code: string;
}

const layout = new Set(["start", "end", "raw"]);

const codeOf = (nodes: readonly unknown[]): string =>
  JSON.stringify(nodes, (name, value: unknown) => {
    if (layout.has(name)) return undefined;
    return typeof value === "bigint" ? String(value) : value;
  });

/** The callee of a test, such as `it` or `test.each(cases)`, but not a method of a variable named `test`. */
const testCallee = /^(it|test)(?=$|\s*\.(concurrent|each|fails|for|runIf|skip|skipIf)\b)/;

export function testsIn(text: string): readonly Test[] {
  const variables = new Map<string, Node>();
  /** The groups and loops so far. Their `head` decides whether their tests run, and with which cases. */
  const blocks: { readonly head: Node; readonly end: number }[] = [];
  const tests: Test[] = [];
  const textOf = ({ start, end }: Node): string => text.slice(start, end);
  const withTables = (node: Node): readonly Node[] => {
    const names = textOf(node).match(/\w+/g) ?? [];
    return [node, ...names.flatMap((name) => variables.get(name) ?? [])];
  };
  new Visitor({
    VariableDeclarator(node) {
      if (node.id.type === "Identifier") variables.set(node.id.name, node);
    },
    ForOfStatement({ right, end }) {
      blocks.push({ head: right, end });
    },
    CallExpression(node) {
      const callee = textOf(node.callee);
      if (/^describe\s*\./.test(callee)) blocks.push({ head: node.callee, end: node.end });
      const word = testCallee.exec(callee)?.[0];
      // A test has a title and a function, unlike the call `it.each(cases)` within it.
      if (word === undefined || node.arguments.length < 2) return;
      const heads = blocks.filter(({ end }) => end >= node.end).map(({ head }) => head);
      const cases = [...heads, node.callee].flatMap(withTables);
      tests.push({ wordEnd: node.start + word.length, code: codeOf([cases, node.arguments.slice(1)]) });
    },
  }).visit(parseSync("test.ts", text).program);
  return tests;
}

/** The code of all tests with which a version tests its library and its command. */
export function testCodeOf(checkout: string): readonly string[] {
  const files = testFilesOf(checkout).filter(({ leftOut }) => leftOut === null);
  const sources = new Set(files.flatMap(({ path }) => sourcesOf(checkout, path)));
  return [...sources].flatMap((file) => testsIn(readFileSync(join(checkout, file), "utf8")).map(({ code }) => code));
}

/** False for a file without `it` or `test`, which may declare its tests in another way. */
export function isRepeated(checkout: string, path: string, later: ReadonlySet<string>): boolean {
  const tests = sourcesOf(checkout, path).flatMap((file) => testsIn(readFileSync(join(checkout, file), "utf8")));
  return tests.length > 0 && tests.every(({ code }) => later.has(code));
}

export function withRepeatsSkipped(text: string, later: ReadonlySet<string>): string {
  let changed = text;
  for (const { wordEnd, code } of testsIn(text).toReversed()) {
    if (later.has(code)) changed = `${changed.slice(0, wordEnd)}.skip${changed.slice(wordEnd)}`;
  }
  return changed;
}

/** Rewrites a test file of a stage, and its helpers. */
export function skipRepeats(stage: string, path: string, later: ReadonlySet<string>): void {
  for (const source of sourcesOf(stage, path)) {
    const file = join(stage, source);
    writeFileSync(file, withRepeatsSkipped(readFileSync(file, "utf8"), later));
  }
}
