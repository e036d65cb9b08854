/** For each `NAME.test.ts`, copies the first TypeScript block of `examples/NAME.md` to `extracted/NAME.ts`. */
import { globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { blocksOf } from "../../e2e/support/manual-page.ts";

const directory = join(import.meta.dirname, "extracted");
rmSync(directory, { recursive: true, force: true });
mkdirSync(directory);
for (const file of globSync("*.test.ts", { cwd: import.meta.dirname })) {
  const name = basename(file, ".test.ts");
  const recipe = blocksOf(`examples/${name}.md`).find(({ kind }) => kind === "ts");
  if (recipe === undefined) throw new Error(`examples/${name}.md has no TypeScript block`);
  writeFileSync(join(directory, `${name}.ts`), recipe.text);
}
