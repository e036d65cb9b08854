/** `npm run api`: writes the files that follow from the declarations of routes. */
import { rmSync, writeFileSync } from "node:fs";
import { buildApiDocument } from "../src/launcher/api-document.ts";
import { generatedFiles } from "./api/generated.ts";

await buildApiDocument();
for (const { path, current, generated } of await generatedFiles()) {
  if (current === generated) continue;

  const file = new URL(`../${path}`, import.meta.url);
  if (generated === null) rmSync(file);
  else writeFileSync(file, generated);
  console.log(`${generated === null ? "deleted" : "wrote"} ${path}`);
}
