/** The generated files in git: the client's JSON types, the library's reference, and the manual's tables. */
import { existsSync, globSync, readFileSync } from "node:fs";
import { join, resolve, sep } from "node:path";
import { format } from "oxfmt";
import { clientTypes } from "./client-types.ts";
import { apiDocument } from "./document.ts";
import { libraryFolder, libraryPages } from "./library/pages.ts";
import { withTables } from "./tables.ts";

export interface GeneratedFile {
  /** Relative to the repository. */
  readonly path: string;
  /** Null if the file does not exist yet. */
  readonly current: string | null;
  /** Null if the file must be deleted, because the generator no longer writes it. */
  readonly generated: string | null;
}

const root = resolve(import.meta.dirname, "../..");
const typesPath = "src/client/json-types.ts";

const read = (path: string): string => readFileSync(join(root, path), "utf8");

/** @param types the new text of the client's JSON types. */
function libraryFiles(types: string): readonly GeneratedFile[] {
  const pages = libraryPages(root, { [typesPath]: types });
  const existing = globSync(`${libraryFolder}/**/*.md`, { cwd: root }).map((path) => path.replaceAll(sep, "/"));
  return [...new Set([...pages.keys(), ...existing])].map((path) => ({
    path,
    current: existsSync(join(root, path)) ? read(path) : null,
    generated: pages.get(path) ?? null,
  }));
}

export async function generatedFiles(): Promise<readonly GeneratedFile[]> {
  const document = await apiDocument();
  const client = globSync(["src/{client,cli}/**/*.ts", "console/**/*.{ts,tsx}"], { cwd: root }).filter(
    (path) => path !== typesPath,
  );
  const style = JSON.parse(read(".oxfmtrc.json")) as Parameters<typeof format>[2];
  const { code } = await format(typesPath, clientTypes(document, client.map(read).join("\n")), style);
  const pages = globSync("docs/**/*.md", { cwd: root })
    .map((path) => ({ path, current: read(path) }))
    .filter(({ current }) => current.includes("<!-- generated:"))
    .map((page) => ({ ...page, generated: withTables(document, page.current) }));
  return [{ path: typesPath, current: read(typesPath), generated: code }, ...libraryFiles(code), ...pages];
}
