/**
 * Follows "Uninstall Synod" in a project of `synod init` that has data of each kind, and a Durable Object of its own.
 * Each version of the app runs in workerd, and is uploaded to the mock. The tests are the steps, so they depend on their
 * order. Needs the npm registry and jq.
 */
import { existsSync, globSync, readFileSync, rmSync } from "node:fs";
import { delimiter, join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { whileServing } from "../../../scripts/package/new-project.ts";
import { json, Synod } from "../../../src/client/index.ts";
import { emptyProject, write } from "./project.ts";
import { mockCloudflareApi } from "./teams/cloudflare-api.ts";
import { blockOf, deployingPage, dryRunOf, firstDeploymentOf, inlineCodeOf, withEntries } from "./teams/pages.ts";
import { offline, online, requestedPackages, shell, warningsIn } from "./teams/user.ts";

const api = await mockCloudflareApi();
afterAll(api.stop);

const folder = emptyProject("uninstalling");
const app = join(folder, "my-app");
await shell(folder, "synod init my-app; cd my-app; npm install", online);

const env = { ...offline(api), PATH: [join(app, "node_modules/.bin"), online["PATH"]].join(delimiter) };
const token = "root-token-of-the-test";
const type = async (commands: string, more: NodeJS.ProcessEnv = {}): Promise<string> =>
  shell(app, commands, { ...env, ...more });
const reaching = (url: string): NodeJS.ProcessEnv => ({ SYNOD_URL: `${url}/synod`, SYNOD_TOKEN: token });
const running = async (work: (url: string) => Promise<void>): Promise<void> =>
  // With a proxy, wrangler warns.
  whileServing(app, { ...env, HTTPS_PROXY: undefined }, work);
const post = async (url: string): Promise<unknown> => (await fetch(url, { method: "POST" })).json();
const read = (path: string): string => readFileSync(join(app, path), "utf8");

/** @throws {Error} if the file lacks the text, as after a change of the template. */
function replace(path: string, from: string | RegExp, to: string): void {
  const changed = read(path).replace(from, to);
  if (changed === read(path)) throw new Error(`${path} lacks ${String(from)}`);
  write(app, { [path]: changed });
}

const exported = (namespace: string, kind: string): readonly unknown[] =>
  read(`../synod-data/namespaces/${namespace}/${kind}.jsonl`)
    .split("\n")
    .filter((line) => line !== "")
    .map((line): unknown => JSON.parse(line));

const ownCode = `
import { DurableObject } from "cloudflare:workers";
export class Visits extends DurableObject {
  add(): number {
    const visits = (this.ctx.storage.kv.get<number>("visits") ?? 0) + 1;
    this.ctx.storage.kv.put("visits", visits);
    return visits;
  }
}
app.post("/visits", async (c) => c.json(await c.env.VISITS.getByName("all").add()));
`;
const ownMigration = '{ "tag": "visits-1", "new_sqlite_classes": ["Visits"] }';
const backupEntries = `"r2_buckets": [{ "binding": "BACKUPS", "bucket_name": "synod-backups" }],
  "triggers": { "crons": ["17 * * * *"] },`;
const linesOfSynod = blockOf(deployingPage, 'under("/synod"').trim().split("\n");
/** Lists leave out data of this size. */
const large = "x".repeat(5000);

async function fillShop(url: string): Promise<void> {
  const shop = new Synod(`${url}/synod`, { token, namespace: "shop" });
  await shop.put("bytes", new Uint8Array([255, 0]));
  await shop.put("cart", json({ items: 2 }));
  await shop.decide("winner", "ada");
  await shop.enqueue("invoices", large);
  await shop.enqueue("invoices", "cancel me");
  await type(
    `synod job cancel "$(synod queue jobs invoices | jq -r 'select(.data == "cancel me").id')"
    echo '{"address":"10.0.0.5","port":80,"ttl":3600}' | synod instance put web web-1
    synod instance disable web web-1
    synod schedule put nightly '30 2 * * *' --zone UTC --queue invoices
    echo '{"steps":{"pack":{"queue":"pack"}}}' | synod workflow put parcel
    synod run start parcel '{"to":"grace"}'`,
    { ...reaching(url), SYNOD_NAMESPACE: "shop" },
  );
}

it("step 1 pauses the queues and schedules of an app with data", async () => {
  replace("src/index.ts", "export default app;", `${ownCode}$&`);
  replace("wrangler.jsonc", /("migrations": .*)\],/, `$1, ${ownMigration}],`);
  replace("wrangler.jsonc", '"durable_objects": {', '$& "bindings": [{ "name": "VISITS", "class_name": "Visits" }],');
  replace("src/env.d.ts", "interface Env {", "$& VISITS: DurableObjectNamespace<main.Visits>;");
  write(app, { ".dev.vars": `SYNOD_TOKEN=${token}\nSYNOD_TRACE_URL=\n` });

  await running(async (url) => {
    const synod = new Synod(`${url}/synod`, { token });
    expect(await post(`${url}/visits`)).toBe(1);
    for (const path of ["outcomes/7/shipped", "seats/12/hold/cart-1", "tickets", "trials/ada"])
      await post(`${url}/${path}`);
    const { run } = (await post(`${url}/orders/book`)) as { run: string };
    await synod.run(run).ended();
    await fillShop(url);

    await type(blockOf(deployingPage, "synod queue pause"), reaching(url));
    // The routes still write.
    expect(await post(`${url}/tickets`)).toEqual({ ticket: 2 });
  });

  // These entries come last, because `wrangler dev` warns of a cron.
  replace("wrangler.jsonc", /"triggers": .*\n/, "");
  write(app, { "wrangler.jsonc": withEntries(read("wrangler.jsonc"), backupEntries) });
  await type(firstDeploymentOf(deployingPage));
  expect(api.uploads.at(-1)?.bindings).toContain("BACKUPS");
  expect(api.crons.get("my-app")).toEqual(["17 * * * *"]);
});

it("step 2 uploads the app without its calls, the binding and the cron, and deletes no class", async () => {
  for (const file of ["jobs.ts", "rate-limit.ts"]) rmSync(join(app, inlineCodeOf(deployingPage, `src/${file}`)));
  rmSync(join(app, "test/app.test.ts"));
  const [imported = ""] = linesOfSynod;
  replace("src/index.ts", /^import .* from "synod";\n[^]*?rate-limit.ts";/m, imported);
  replace("src/index.ts", "export { Jobs };", "");
  replace("src/index.ts", /; Variables: .*? \}/, "");
  replace("src/index.ts", /^\/\/ Creating a client[^]*?^\}\);/m, "");
  replace("src/index.ts", /^\/\/ A decision: [^]*?(?=^import)/m, "");
  replace("wrangler.jsonc", backupEntries, `${inlineCodeOf(deployingPage, '"crons"')},`);

  await type("npm run typecheck; npx wrangler deploy");
  expect(api.uploads).toHaveLength(2);
  expect(api.uploads.at(-1)?.bindings).not.toContain("BACKUPS");
  expect(api.uploads.at(-1)?.migrations).toBeUndefined();
  expect(api.crons.get("my-app")).toEqual([]);
});

it("step 3 exports each kind of data of each namespace", async () => {
  write(app, { "export.sh": blockOf(deployingPage, "echo exported") });
  const command = inlineCodeOf(deployingPage, "bash export.sh");
  await running(async (url) => {
    expect(await type(command, reaching(url))).toMatch(/exported\n$/);
    await expect(type(command, reaching(url))).rejects.toThrow(/mkdir/);
  });

  expect(exported("default", "keys")).toMatchObject([
    { key: "last-ticket", value: "2" },
    { key: "seats/12", value: "cart-1" },
  ]);
  expect(exported("default", "decisions")).toMatchObject([{ id: "orders/7", value: "shipped" }]);
  expect(exported("default", "schedules")).toMatchObject([{ schedule: "report", cron: "0 9 * * *", paused: true }]);
  expect(exported("default", "jobs")).toMatchObject([{ result: "charged for book" }, { result: "shipped book" }]);
  expect(exported("default", "workflows")).toMatchObject([
    { workflow: "order", steps: { ship: { after: ["charge"] } } },
    { workflow: "trial" },
  ]);
  expect(exported("default", "runs")).toMatchObject([
    { state: "running", input: { user: "ada" } },
    { state: "done", steps: { ship: { result: "shipped book" } } },
  ]);

  expect(exported("shop", "keys")).toMatchObject([
    { key: "bytes", value: "/wA=", encoding: "base64" },
    { key: "cart", value: '{"items":2}' },
  ]);
  expect(exported("shop", "decisions")).toMatchObject([{ id: "winner", value: "ada" }]);
  expect(exported("shop", "instances")).toMatchObject([{ service: "web", instance: "web-1", address: "10.0.0.5" }]);
  expect(exported("shop", "schedules")).toMatchObject([{ schedule: "nightly", job: { queue: "invoices" } }]);
  expect(exported("shop", "queues")).toMatchObject([
    { queue: "invoices", paused: true },
    { queue: "pack", paused: true },
  ]);
  expect(exported("shop", "jobs")).toMatchObject([
    { state: "waiting", data: large },
    { state: "waiting", step: "pack" },
    { state: "cancelled", data: "cancel me" },
  ]);
  expect(exported("shop", "runs")).toMatchObject([{ workflow: "parcel", input: { to: "grace" } }]);
  expect(await type("synod backup verify ../synod-data/backups")).toMatch(/default[^]*shop/);
});

it("step 4 deletes only Synod's classes, and the app keeps its own data without the package", async () => {
  for (const line of linesOfSynod) replace("src/index.ts", line, "");
  replace("wrangler.jsonc", ownMigration, `$&, ${blockOf(deployingPage, "deleted_classes")}`);

  const [uninstall = "", ...rest] = blockOf(deployingPage, "npm uninstall").split("\n");
  await shell(app, uninstall, online);
  await type(rest.join("\n"));
  expect(api.uploads.at(-1)?.migrations).toEqual({
    old_tag: "visits-1",
    new_tag: "synod-removed",
    steps: [{ deleted_classes: ["Acceptor", "Replica", "Clock", "Checker"] }],
  });
  expect(api.uploads.at(-1)?.bindings).toContain("VISITS");
  expect(warningsIn(await type(`${dryRunOf(deployingPage)}\nnpm run typecheck`))).toEqual([]);

  expect(existsSync(join(app, "node_modules/synod"))).toBe(false);
  expect(read("package.json") + read("package-lock.json")).not.toMatch(/\bsynod\b/);
  expect(requestedPackages).not.toContain("synod");
  expect(globSync("{my-app/vendor,synod-data}/*.tgz", { cwd: folder })).toEqual([expect.stringMatching(/^synod-data/)]);
  await running(async (url) => {
    expect(await post(`${url}/visits`)).toBe(2);
    expect((await fetch(`${url}/synod`)).status).toBe(404);
  });
});
