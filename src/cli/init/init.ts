/** `synod init`: writes a new project for Cloudflare Workers. It installs nothing, and uses no network. */
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { command } from "../command.ts";
import { quoted } from "../quoted.ts";
import { UsageError } from "../../program/errors.ts";
import { print } from "../../program/output.ts";
import { filesOf, workerNameOf } from "./project.ts";
import { writeProject } from "./writing.ts";

/** The folder of the package. This module runs from its source, or as a part of `dist/synod.js`. */
const source = fileURLToPath(new URL(import.meta.url.endsWith(".ts") ? "../../.." : "..", import.meta.url));

export const init = command({
  name: "init",
  about: "write a new project: a Worker with a decision, a lock, a job, a workflow and a schedule",
  usage: ["DIR"],
  words: [1, 1],
  flags: { standalone: { about: "write a deployment of Synod alone, without an app" } },
  notes: `DIR may exist, and may be ".". If it has one of the project's files, nothing is written.
The Worker is named after DIR. The project gets a copy of this package, in its folder vendor.`,
  async run({ switches, words: [given = ""] }) {
    if (given.trim() === "") throw new UsageError('DIR is empty: name a directory, or write "." for the current one');
    const directory = resolve(given);
    const [name, template] = [workerNameOf(directory), switches.has("standalone") ? "standalone" : "app"] as const;
    writeProject(directory, filesOf({ source, template, name }));
    const steps = [
      ...(directory === process.cwd() ? [] : [`cd ${quoted(given)}`]),
      "npm install",
      "npm test",
      "npm run dev",
    ];
    print(`Wrote the Worker ${name} to ${directory}. Its README.md says how to deploy it. Next:\n\n`);
    print(steps.map((step) => `  ${step}\n`).join(""));
    print(`\nThe console is then at http://localhost:8787${template === "app" ? "/synod" : ""}\n`);
    return 0;
  },
});
