/** `npm run build:console`: builds the web console and the OpenAPI document. Wrangler runs it before each build. */
import { buildApiDocument } from "../src/launcher/api-document.ts";
import { buildConsole } from "../src/launcher/console.ts";

await Promise.all([buildConsole(), buildApiDocument()]);
