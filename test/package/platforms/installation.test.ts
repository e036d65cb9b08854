/** The first steps of a user: install, start, deploy. Needs the npm registry. Git installs take the last commit. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { describe, expect, it, onTestFinished } from "vitest";
import { startSingle } from "../../../src/launcher/single.ts";
import { Synod } from "../../../src/client/index.ts";
import { emptyProject, installedProject, root, run, tool } from "./project.ts";

const { project, tarball } = await installedProject();
const command = join(project, "node_modules/.bin/synod");

/** The PATH of a user with this Node, and without the repository's programs. */
const userPath = [
  dirname(process.execPath),
  ...(process.env["PATH"] ?? "").split(delimiter).filter((one) => !one.includes("node_modules")),
].join(delimiter);

describe.each([
  ["npm-11", []],
  ["npm-12", ["--allow-git=root"]],
])("%s", (npm, gitFlags) => {
  it.each([
    ["the tarball", [tarball]],
    ["git", [...gitFlags, `git+${pathToFileURL(root).href}`]],
  ])("installs one working package from %s", async (from, args) => {
    const folder = emptyProject(`${npm} from ${from}`);
    const env = { PATH: userPath };
    await run(folder, ["node", tool(`${npm}/bin/npm-cli.js`), "install", "--no-audit", ...args], env);
    expect(readdirSync(join(folder, "node_modules")).filter((name) => !name.startsWith("."))).toEqual(["synod"]);
    expect(await run(folder, ["node", "--print", 'typeof require("synod").Synod'], env)).toBe("function\n");
    expect(await run(folder, ["node_modules/.bin/synod", "--help"], env)).toContain("synod start");
  });
});

describe("synod start", () => {
  const start = [command, "start", "--port", "0", "--json"];
  const environment = (cache: string) => ({
    PATH: userPath,
    XDG_CACHE_HOME: join(project, cache),
    NODE_PATH: "",
  });

  /** @returns what the server logged. */
  async function serving(work: (url: string) => Promise<unknown>): Promise<string> {
    const child = spawn(command, start.slice(1), { cwd: project, env: { ...process.env, ...environment("cache") } });
    onTestFinished(() => void child.kill("SIGKILL"));
    const logged = text(child.stderr);
    const line = String(await Promise.race([once(child.stdout, "data"), logged]));
    expect(line).toContain('"url"');
    await work((JSON.parse(line) as { readonly url: string }).url);
    child.kill("SIGINT");
    expect(await once(child, "close")).toEqual([0, null]);
    return logged;
  }

  it("downloads the runtime once, and shares data and lock with npm start", async () => {
    const put = async (url: string) =>
      run(project, [command, "kv", "put", "a", "1", "--url", url], environment("cache"));
    expect(await serving(put)).toContain("downloading the runtime once");
    const same = { dataDir: join(project, ".synod"), port: 0 };
    expect(await serving(async () => expect(startSingle(same)).rejects.toThrow("another Synod is running"))).toBe("");
    const fromSources = await startSingle(same);
    onTestFinished(fromSources.stop);
    expect((await new Synod(fromSources.url).get("a"))?.text()).toBe("1");
  });

  it("explains a failed download and a wrong SYNOD_WORKERD, and caches nothing", async () => {
    const offline = { ...environment("empty"), npm_config_offline: "true", npm_config_cache: join(project, "npm") };
    await expect(run(project, start, offline)).rejects.toThrow("npm could not install workerd");
    expect(readdirSync(join(project, "empty/synod"))).toEqual([]);
    await expect(run(project, start, { ...offline, SYNOD_WORKERD: "none" })).rejects.toThrow("correct or unset it");
  });
});

it("wrangler builds a deployment that declares the classes in exports", async () => {
  const declared = { type: "durable-object", storage: "sqlite" };
  const exports = { Acceptor: declared, Replica: declared, Clock: declared, Checker: declared };
  const config = { name: "coordination", main: "src/index.ts", compatibility_date: "2026-11-01", exports };
  mkdirSync(join(project, "src"), { recursive: true });
  const code = 'export * from "synod/worker";\nexport { default } from "synod/worker";\n';
  writeFileSync(join(project, "src/index.ts"), code);
  writeFileSync(join(project, "wrangler.jsonc"), JSON.stringify(config));
  expect(await run(root, ["npm", "run", "suite", "--", "dry-run", project])).toContain("Total Upload");
});
