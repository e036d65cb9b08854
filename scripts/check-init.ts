/**
 * Goes a new user's way outside of the repository: installs the packed package, runs `synod init`, and then the
 * project's own commands. Drives the app under `wrangler dev`, also across a restart, and then the README's Worker. Needs the npm registry.
 * With `--all`, it also checks the standalone project, and that the recorded projects work unchanged,
 * with the tools that they pin. The app's data then moves to the older runtime of such a project, and back.
 *
 *   npm run suite -- starter [--all]
 */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { tarballPath } from "../src/cli/init/project.ts";
import { Synod } from "../src/client/index.ts";
import { makeScratch } from "../test/package/machines/scratch.ts";
import { releasesWithProject, unpackProject } from "../test/releases/recorded/project.ts";
import { keepTemporaryFilesInMemory } from "../test/support/memory-directory.ts";
import { run, until, userEnvironment, whileServing } from "./package/new-project.ts";
import { pack } from "./package/pack.ts";

const { values } = parseArgs({ options: { all: { type: "boolean", default: false } } });
keepTemporaryFilesInMemory();
const scratch = makeScratch("init");
const env = userEnvironment(scratch);
const command = "node_modules/.bin/synod";

const synodOf = (url: string): Synod => new Synod(`${url}/synod`, { timeout: 120 });

/** Repeats a request after a server error, because the app's calls can time out on a busy machine. */
const post = async <Body>(url: string): Promise<Body> =>
  until(url, async () => {
    const response = await fetch(url, { method: "POST" });
    const text = await response.text();
    assert.ok(response.ok || response.status >= 500, `${url} responds with ${response.status}: ${text}`);
    return response.ok && (JSON.parse(text) as Body);
  });

function checkCommands(project: string): void {
  const { dependencies } = JSON.parse(readFileSync(join(project, "package.json"), "utf8")) as {
    readonly dependencies: { readonly synod: string };
  };
  // Anyone can register the name on npm.
  assert.match(dependencies.synod, /^file:vendor\//);
  run(project, env, "npm", "install");
  run(project, env, "npm", "test");
  run(project, env, "npm", "run", "typecheck");
  const built = run(project, env, "npm", "exec", "--no", "--", "wrangler", "deploy", "--dry-run");
  assert.match(built, /Total Upload/);
  assert.doesNotMatch(built, /SYNOD_OPEN/);
}

async function checkConsole(url: string): Promise<void> {
  const page = await (await fetch(`${url}/synod`, { headers: { accept: "text/html" } })).text();
  const links = [...page.matchAll(/"(\?console=[^"]+)"/g)].map(([, link = ""]) => new URL(link, `${url}/synod`));
  assert.deepEqual(await Promise.all(links.map(async (link) => (await fetch(link)).status)), [200, 200, 200]);
  const acceptors = await until("all acceptors", async () => {
    const status = (await (await fetch(`${url}/synod/status`)).json()) as {
      readonly acceptors?: readonly { readonly reachable: boolean; readonly dataCentre: string }[];
    };
    return status.acceptors?.every(({ reachable }) => reachable) === true && status.acceptors;
  });
  // Any other name would mean that the acceptors have asked an outside host.
  assert.deepEqual(new Set(acceptors.map(({ dataCentre }) => dataCentre)), new Set(["local"]));
}

async function checkMail(synod: Synod, id: string): Promise<void> {
  await until("the mail", async () => ["done", "dead"].includes((await synod.job(id)).state));
  const { state, result, errors = [] } = await synod.job(id);
  assert.deepEqual([state, result], ["done", "sent to user-17"]);
  assert.match(errors.map(({ message }) => message).join(), /the mail server is busy/);
}

async function checkOrder(synod: Synod, id: string, item: string): Promise<void> {
  await until("the order", async () => (await synod.run(id).get()).state !== "running");
  const { state, steps } = await synod.run(id).get();
  assert.deepEqual([state, steps["ship"]?.result], ["done", `shipped ${item}`]);
}

interface Made {
  readonly ticket: number;
  readonly job: string;
  readonly order: string;
  /** A run that waits in a paused queue. */
  readonly waiting: string;
}

/** Uses each feature. */
async function useApp(url: string, lastTicket: number): Promise<Made> {
  const synod = synodOf(url);
  const startedAt = new Date().toISOString();
  const { ticket } = await post<{ readonly ticket: number }>(`${url}/tickets`);
  assert.ok(ticket > lastTicket, `the ticket ${ticket} follows the ticket ${lastTicket}`);
  const { job } = await post<{ readonly job: string }>(`${url}/mail/user-17?fail`);
  const { run: order } = await post<{ readonly run: string }>(`${url}/orders/book`);
  await checkMail(synod, job);
  await checkOrder(synod, order, "book");
  await until("the schedule", async () => ((await synod.get("last-report"))?.text() ?? "") > startedAt);
  await synod.queue("ship").pause();
  const { run: waiting } = await post<{ readonly run: string }>(`${url}/orders/pen`);
  await until("the charge", async () => (await synod.run(waiting).get()).steps["charge"]?.state === "done");
  return { ticket, job, order, waiting };
}

function speedUpSchedule(project: string): void {
  const jobs = join(project, "src/jobs.ts");
  writeFileSync(jobs, readFileSync(jobs, "utf8").replace('cron: "0 9 * * *"', "every: 3"));
}

/** Starts the app on the data of an earlier start, checks that data, and uses each feature again. */
const restartApp = async (project: string, before: Made): Promise<Made> =>
  whileServing(project, env, async (url) => {
    const synod = synodOf(url);
    await checkMail(synod, before.job);
    await checkOrder(synod, before.order, "book");
    // No route of the app was called yet, so this is the stored schedule.
    const { started } = await synod.schedule("report").get();
    await until("the stored schedule", async () => (await synod.schedule("report").get()).started > started);
    await synod.queue("ship").resume();
    await checkOrder(synod, before.waiting, "pen");
    return useApp(url, before.ticket);
  });

async function driveApp(project: string): Promise<Made> {
  speedUpSchedule(project);
  const before = await whileServing(project, env, async (url) => {
    const made = await useApp(url, 0);
    await checkConsole(url);
    return made;
  });
  const after = await restartApp(project, before);
  console.log("the lock, the job, the workflow and the schedule work before and after a restart");
  return after;
}

/** Runs the app's data in a project with an older runtime, and then in the app again. */
async function moveDataAndBack(app: string, older: string, made: Made): Promise<void> {
  const moveData = (from: string, to: string): void => {
    rmSync(join(to, ".wrangler"), { recursive: true, force: true });
    renameSync(join(from, ".wrangler"), join(to, ".wrangler"));
  };
  const findRuntime = (project: string): string => run(project, env, "node_modules/.bin/workerd", "--version").trim();
  const [newRuntime, oldRuntime] = [findRuntime(app), findRuntime(older)];
  assert.notEqual(oldRuntime, newRuntime);
  speedUpSchedule(older);
  moveData(app, older);
  const madeByOlder = await restartApp(older, made);
  moveData(older, app);
  await restartApp(app, madeByOlder);
  console.log(`${newRuntime} and ${oldRuntime} open each other's data`);
}

/** The project of this release has the lowest versions that the manual names: wrangler 4.164.0, and Hono 4. */
const releaseWithLowestTools = "0.9.0";

async function checkReleasedProjects(app: string, made: Made): Promise<void> {
  let previous: string | undefined;
  for (const version of releasesWithProject) {
    console.log(`the project of ${version}`);
    const project = join(scratch, version);
    unpackProject(version, join(app, tarballPath), project);
    // The projects share many packages, so npm has less to fetch.
    if (previous !== undefined) renameSync(join(previous, "node_modules"), join(project, "node_modules"));
    checkCommands(project);
    if (version === releaseWithLowestTools) await moveDataAndBack(app, project, made);
    previous = project;
  }
}

/** The README offers its Worker as a replacement for the project's `src/index.ts`. */
async function driveWorkerOfReadme(project: string): Promise<void> {
  const readme = readFileSync(new URL("../README.md", import.meta.url), "utf8");
  const [, worker] = /^```ts\n(\/\/ src\/index\.ts:[^]*?)^```$/m.exec(readme) ?? [];
  assert.ok(worker !== undefined, "the README has no Worker");
  writeFileSync(join(project, "src/index.ts"), worker);
  run(project, env, "npm", "run", "typecheck");
  await whileServing(project, env, async (url) => {
    for (const outcome of ["shipped", "cancelled"])
      assert.deepEqual(await post(`${url}/orders/7/${outcome}`), { outcome: "shipped" });
  });
}

const { tarball } = await pack(scratch);
const first = join(scratch, "first");
mkdirSync(first);
writeFileSync(join(first, "package.json"), "{}");
run(first, env, "npm", "install", tarball, "--offline");
run(first, env, command, "init", "../My App");
// The project must need nothing but its own copy of the package.
for (const path of [first, tarball]) rmSync(path, { recursive: true });
const app = join(scratch, "My App");
checkCommands(app);
const made = await driveApp(app);
if (values.all) await checkReleasedProjects(app, made);
await driveWorkerOfReadme(app);
if (!values.all) process.exit();

run(app, env, command, "init", "../synod", "--standalone");
const standalone = join(scratch, "synod");
// The tools are the same, so this saves a second download.
renameSync(join(app, "node_modules"), join(standalone, "node_modules"));
checkCommands(standalone);
