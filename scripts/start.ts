/** `npm start`: `synod start` with the Worker built from the sources. */
import { invoke } from "../src/cli/command.ts";
import { start } from "../src/cli/start.ts";
import { explain } from "../src/program/errors.ts";

await invoke(start, process.argv.slice(2)).catch(explain);
