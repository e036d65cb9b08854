/** A client that oazapfts generates from `/openapi.json` of a real server compiles, and works against that server. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { startSingle } from "../../src/launcher/single.ts";

const modules = resolve(import.meta.dirname, "../../node_modules");

const program = `
import * as api from "./api.ts";

export async function use(baseUrl: string) {
  api.defaults.baseUrl = baseUrl + api.servers.anyNamespace({ namespace: "shop" });
  const written = await api.putKey("orders/7", new Blob(["shipped"]), { ifNoneMatch: "*" });
  const value = await new Response(await api.getKey("orders/7")).text();
  const { token } = await api.takeLock("deploy", { ttl: 600, owner: "one" });
  const refusal = await api.takeLock("deploy", { ttl: 600 }).catch((error: { data: api.Problem }) => error.data.code);
  const { id } = (await api.addJobs("encode", { data: { src: "7.mp4" } }, { ifLock: "deploy;" + token })) as api.JobAdded;
  const { state, data } = await api.getJob(id);
  const { released } = await api.releaseLock("deploy", token);
  return { version: written.version, value, refusal, state, data, released };
}

// @ts-expect-error: the types are not empty
export const wrong = () => api.takeLock("deploy", { ttl: "600" });
`;

it("puts, gets, locks and adds a job", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-generated-"));
  const synod = await startSingle({ dataDir: join(directory, "data"), port: 0 });
  onTestFinished(async () => {
    await synod.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  const cwd = join(directory, "client");
  mkdirSync(cwd);
  symlinkSync(modules, join(cwd, "node_modules"));
  writeFileSync(join(cwd, "package.json"), '{"type":"module"}');
  writeFileSync(join(cwd, "program.ts"), program);
  writeFileSync(join(cwd, "openapi.json"), await (await fetch(`${synod.url}/openapi.json`)).text());
  const node = async (...args: string[]): Promise<string> =>
    (
      await promisify(execFile)(process.execPath, args, { cwd }).catch(({ stdout, stderr }: Record<string, string>) =>
        expect.fail(`${stdout}${stderr}`),
      )
    ).stdout;

  await node(join(modules, "oazapfts/dist/cli.js"), "--optimistic", "openapi.json", "api.ts");
  const flags = "--strict --noEmit --skipLibCheck --module nodenext --target es2022 --allowImportingTsExtensions";
  await node(join(modules, "typescript/bin/tsc"), ...flags.split(" "), "program.ts");
  const run = 'import { use } from "./program.ts"; console.log(JSON.stringify(await use(process.argv[1])));';

  expect(JSON.parse(await node("--input-type=module", "-e", run, synod.url))).toEqual({
    version: 1,
    value: "shipped",
    refusal: "lock-held",
    state: "waiting",
    data: { src: "7.mp4" },
    released: true,
  });
});
