/** Runs the shell sessions of a page that need more than a plain server: an API token, or the bridge for etcd. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ExpectStatic } from "vitest";
import { blocksOf, patternOf, sessionOf } from "./manual-page.ts";

/** Writes the page's program that begins with `// name`, with each key of `replaced` replaced by its value. */
export function saveProgram(
  page: string,
  name: string,
  directory: string,
  replaced: Readonly<Record<string, string>>,
): void {
  let text = blocksOf(page).find((block) => block.text.startsWith(`// ${name} `))?.text;
  if (text === undefined) throw new Error(`${page} has no program ${name}`);
  for (const [from, to] of Object.entries(replaced)) text = text.replaceAll(from, to);
  writeFileSync(join(directory, "package.json"), '{"type":"module"}');
  writeFileSync(join(directory, name), text);
}

/**
 * Runs the blocks of one kind, such as `console token`, in one shell, and compares each command's output with the page.
 * @param bash runs a script with `SYNOD_URL`, and with the command `synod` in `$SYNOD`. It returns the standard output.
 */
export async function expectSessions(
  expect: ExpectStatic,
  page: string,
  kind: string,
  bash: (script: string) => Promise<string>,
): Promise<void> {
  const examples = blocksOf(page).flatMap((block) => (block.kind === kind ? sessionOf(block.text) : []));
  const script = [
    "exec 2>&1",
    'synod() { $SYNOD "$@"; }',
    'curl() { command curl --silent --show-error "$@"; }',
    `npx() { [ "$1" = node ] && "${process.execPath}" "\${@:2}"; }`,
    ...examples.map(({ command }) => `${command.replaceAll("http://127.0.0.1:8787", "$SYNOD_URL")}\nprintf '\\036'`),
  ];
  const printed = (await bash(script.join("\n"))).split("\x1e");
  expect(examples).not.toEqual([]);
  for (const [at, { command, output }] of examples.entries()) {
    expect.soft(`${printed[at]?.trim()}\n`, command).toMatch(patternOf(output));
  }
}
