/** `npm run suite -- bun`: the test kit, `synod start` and `synod lock` under Bun. Needs the npm registry. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { run, until, userEnvironment } from "../../../scripts/package/new-project.ts";
import { pack } from "../../../scripts/package/pack.ts";
import { runtimeBinary } from "../../../src/launcher/programs.ts";
import { Shell } from "../installed/installation.ts";
import platforms from "../platforms/package.json" with { type: "json" };
import { makeScratch } from "./scratch.ts";
import { checkTestKit } from "./test-kit.ts";

const scratch = makeScratch("bun");
const project = join(scratch, "project");
// Bun would otherwise send reports of crashes.
const env = { ...userEnvironment(scratch), DO_NOT_TRACK: "1", SYNOD_WORKERD: runtimeBinary() };
const shell = new Shell(project, env);
mkdirSync(project);
shell.write("package.json", JSON.stringify({ type: "module", allowScripts: { bun: true } }));
run(project, env, "npm", "install", (await pack(scratch)).tarball, `bun@${platforms.devDependencies.bun}`);

const bun = [join(project, "node_modules/.bin/bun"), "--no-install"];
await checkTestKit({ evaluate: [...bun, "--eval"], cwd: project, env, scratch });

const synod = `${bun.join(" ")} node_modules/.bin/synod`;
const server = shell.start(`${synod} start --port 0 --json`);
const url = await server.prints(/"url":"(.+?)"/);
await assert.rejects(shell.run(`${synod} start --port 0`), /another Synod is running/);
const underNode = `'${process.execPath}' node_modules/.bin/synod`;
await assert.rejects(shell.start(`${underNode} start --port 0 --json`).prints(/"url"/), /another Synod/);
await shell.run(`${synod} lock a --url ${url} -- echo done`, /^done$/);

// The job kills `synod`, so only the watchdog can end the job.
const job = `sh -c 'trap "echo stopped; exit" TERM; sleep 1; kill -9 $PPID; sleep 600 & wait'`;
const killed = shell.start(`${synod} lock b --url ${url} -- ${job}`);
await killed.prints(/^stopped$/m);

// The watchdog starts later than `synod`. If its clock began at its own start, it would end a job too late.
const watchdog = resolve(import.meta.dirname, "../../../src/program/processes/watchdog.ts");
shell.write(
  "clock.js",
  `import { sharedClockMs } from ${JSON.stringify(watchdog)};
  setTimeout(() => console.log(String(sharedClockMs())), Number(process.argv[2]));`,
);
const clockAfter = async (delayMs: number): Promise<number> =>
  Number(await shell.run(`${bun.join(" ")} clock.js ${delayMs}`));
assert.ok((await clockAfter(2_000)) <= (await clockAfter(0)), "the clock of a later process is behind");

await server.stop();
await until("the end of the server", async () => (await fetch(url).catch(() => null)) === null);

const nodeServer = shell.start(`${underNode} start --port 0 --json`);
await nodeServer.prints(/"url"/);
await assert.rejects(shell.start(`${synod} start --port 0 --json`).prints(/"url"/), /another Synod/);
await nodeServer.stop();
console.log("synod start, synod lock and its watchdog work");
