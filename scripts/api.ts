/** `npm run api`: writes the files that follow from the declarations of the routes and of the library. */
import { writeFileSync } from "node:fs";
import { buildApiDocument } from "../src/launcher/api-document.ts";
import { generatedFiles } from "./api/generated.ts";

await buildApiDocument();
for (const { path, current, generated } of await generatedFiles()) {
  if (current === generated) continue;

  writeFileSync(new URL(`../${path}`, import.meta.url), generated);
  console.log(`wrote ${path}`);
}
