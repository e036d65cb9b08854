/** `synod backup` and `synod restore` against real servers, and the cron trigger with Miniflare's R2. */
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { servedSynod } from "../../support/served.ts";
import { eventually } from "../../support/processes/gateway.ts";
import { sessionsOf, typeSession } from "../support/manual-session.ts";
import { commandFixture } from "./fixture.ts";
import { deployWithBucket, rootToken } from "./with-bucket.ts";

const { command, directory, run, start, startProgram, url, proxy } = commandFixture();

async function call(address: string, method = "GET", body?: object, headers: Record<string, string> = {}) {
  const init = { method, headers: { "content-type": "application/json", ...headers } };
  const response = await fetch(address, body === undefined ? init : { ...init, body: JSON.stringify(body) });
  return { status: response.status, json: (await response.json().catch(() => ({}))) as Record<string, unknown> };
}

async function succeeds(args: string, options: Parameters<typeof run>[1] = {}): Promise<string> {
  const { code, stdout, stderr } = await run(args.split(" "), options);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function newServer(options?: Parameters<typeof servedSynod>[0]): Promise<string> {
  const server = await servedSynod(options);
  onTestFinished(server.stop);
  return server.url;
}

const onlyBackupIn = (path: string): string => join(directory, path, readdirSync(join(directory, path))[0] ?? "");

it("the commands of the manual print what it says", async () => {
  for (const page of ["docs/operating/backup.md", "docs/reference/backup-format.md"])
    await typeSession({ command, directory, url: url() }, sessionsOf(page, "server").flat());
  const recorded = async () => ((await call(`${url()}/status`)).json["backup"] as object | null) ?? null;
  expect(await eventually("the record", recorded)).toMatchObject({ last: { revision: 2, by: "command" } });
});

it("refuses - as the directory, and takes ./-", async () => {
  const refused = await run(["backup", "-"]);
  expect(refused).toMatchObject({ code: 2, stdout: "" });
  expect(refused.stderr).toContain("cannot go to standard output");
  expect(readdirSync(directory)).not.toContain("-");

  const server = { url: await newServer() };
  await succeeds("kv put a b", server);
  await succeeds("backup ./-", server);
  expect(await succeeds("backup list -")).toContain("default");
});

it("the manual's commands undo each mistake, and so does the command that a restore prints", async () => {
  const shell = { command, directory: join(directory, "ada's $HOME"), url: await newServer() };
  mkdirSync(shell.directory);
  const printed = await typeSession(shell, sessionsOf("docs/operating/troubleshooting.md", "server").flat());
  const undo = /synod restore .*synod-replaced\/default.*/.exec(printed.join(""))?.[0] ?? "";
  // Another shell, in another directory, and aimed at another deployment.
  await typeSession({ command, directory, url: url() }, [{ command: undo, output: "…" }]);
  expect(await succeeds("kv get app/colour", shell)).toContain("green");
});

it("[Y27] a copy pushes no job of its original until it is resumed, and a restore in place goes on pushing", async () => {
  const pushed: string[] = [];
  const receiver = createServer((request, response) => {
    void text(request).then((body) => {
      if (body.includes("order-7")) pushed.push(body);
      response.end();
    });
  }).listen(0, "127.0.0.1");
  onTestFinished(() => receiver.close().closeAllConnections());
  await once(receiver, "listening");
  const push = { url: `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/` };
  const at = { url: await newServer({ checkPrivate: true }) };
  const queue = `${at.url}/ns/live/queues/charge`;
  expect(await call(queue, "PUT", { push })).toMatchObject({ status: 200 });
  expect(await call(`${queue}/jobs`, "POST", { data: "order-7", delay: 4 })).toMatchObject({ status: 201 });
  await succeeds("backup charges --namespace live", at);
  const untilPushed = async (count: number) => eventually("the push", async () => pushed.length >= count || null);
  await untilPushed(1);

  expect(await run(["restore", "charges", "--namespace", "inspected"], at)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/--jobs pause.*--jobs run/) as unknown,
  });
  await succeeds("restore charges --namespace inspected --jobs pause", at);
  await succeeds("restore charges --replace", at);
  await untilPushed(2);
  expect((await call(`${at.url}/ns/inspected/queues/charge/jobs?state=waiting`)).json["jobs"]).toHaveLength(1);
  expect(pushed).toHaveLength(2);
  await succeeds("queue resume charge --namespace inspected", at);
  await untilPushed(3);
});

it("the manual's commands for deleting a namespace, and for exporting and moving keys, print what it says", async () => {
  const examples = sessionsOf("docs/operating/namespaces.md", "server").flat();
  expect(await typeSession({ command, directory, url: await newServer() }, examples)).toHaveLength(examples.length);
});

it("restores everything into a deployment that knows nothing of the old one", async () => {
  const [old, fresh] = [`${url()}/ns/shop`, await newServer()];
  const keyed = { "idempotency-key": "order-1" };
  const steps = { first: { queue: "steps" }, second: { queue: "steps", after: ["first"] } };
  const requests: readonly (readonly [string, string, object, Record<string, string>?])[] = [
    ["PUT", "/kv/%FF", { binary: "key" }],
    ["PUT", "/services/web/one", { address: "10.0.0.1", port: 80, ttl: 600 }],
    ["POST", "/queues/mail/jobs", { data: { to: "ada" } }, keyed],
    ["PUT", "/workflows/order", { steps }],
    ["POST", "/workflows/order/runs", { input: 1 }],
    ["PUT", "/schedules/yearly", { cron: "0 0 29 2 *", zone: "UTC", job: { queue: "mail", data: 1 } }],
    ["PUT", "/decisions/winner", { name: "ada" }],
  ];
  const created = [];
  for (const [method, path, body, headers] of requests) created.push(await call(old + path, method, body, headers));
  expect(created.filter(({ status }) => status >= 300)).toEqual([]);
  const before = await call(`${old}/locks/deploy`, "POST", { ttl: 600 });
  await succeeds("backup everything --namespace shop");
  expect(await succeeds("restore everything --jobs run", { url: fresh })).toMatch(
    /restored into shop at revision \d{15}: 1 key, 2 leases, 2 jobs, 1 run, 1 schedule, 1 decision/,
  );
  const restored = `${fresh}/ns/shop`;
  const [job, started] = [created[2]?.json["id"], created[4]?.json["id"]].map(String);
  for (const path of ["/kv?prefix=", "/services/web", `/jobs/${job}`, `/runs/${started}`, "/schedules/yearly"]) {
    const [was, is] = [await call(old + path), await call(restored + path)].map(({ status, json }) =>
      JSON.stringify({ status, json }, (field, value: unknown) =>
        /^(revision|index|remaining|waiting)$/.test(field) ? 0 : value,
      ),
    );
    expect(is).toEqual(was);
  }
  expect((await call(`${restored}/decisions/winner`)).json["value"]).toBe('{"name":"ada"}');
  expect((await call(`${restored}/queues/mail/jobs`, "POST", { data: { to: "ada" } }, keyed)).json["id"]).toBe(job);
  const synod = new Synod(fresh, { namespace: "shop" });
  onTestFinished(() => synod.close());
  const lock = await synod.lock("deploy", { wait: 0 });
  expect(lock.token).toBeGreaterThan(Number(before.json["token"]) + 1e9);
  await lock.release();
  // The run goes on with fencing tokens of 15 digits.
  const worker = start(["work", "steps", "--namespace", "shop", "--", "true"], { url: fresh });
  await eventually("the run's end", async () =>
    (await call(`${restored}/runs/${started}`)).json["state"] === "done" ? true : null,
  );
  worker.child.kill();
  await worker.ended;
});

it("[Y7] refuses a damaged backup before it writes, and a namespace with data without --replace", async () => {
  await succeeds("kv put k old --namespace damage");
  await succeeds("backup good --namespace damage");
  await succeeds("kv put k new --namespace damage");
  cpSync(onlyBackupIn("good/damage"), join(directory, "renamed"), { recursive: true });
  cpSync(join(directory, "good"), join(directory, "bad"), { recursive: true });
  const part = join(onlyBackupIn("bad/damage"), "00001.jsonl.gz");
  writeFileSync(part, readFileSync(part).fill(0, 20, 24));
  const failure = async (args: string) => {
    const { code, stdout, stderr } = await run(args.split(" "));
    return `${code} ${stdout}${stderr}`;
  };
  expect(await failure("backup verify bad")).toMatch(/^1 .* damaged: 00001.jsonl.gz does not match its checksum/);
  expect(await failure("restore bad --namespace untouched")).toMatch(
    /^1 synod: the backup .* cannot be restored: 00001.* --backup NAME/,
  );
  expect((await call(`${url()}/ns/untouched/status`)).json["acceptors"]).toMatchObject([{ identity: "empty" }, {}, {}]);
  rmSync(join(onlyBackupIn("bad/damage"), "manifest.json"));
  expect(await failure("backup verify bad")).toMatch(/^1 .* unfinished[^]*no finished backup/);
  expect(await failure("restore bad --replace")).toMatch(/^1 [^]*no finished backup of damage/);
  expect(await failure("backup good --namespace mistyped")).toMatch(/^1 synod: mistyped: .* no backup was written/);
  expect(await failure("restore good --namespace default --replace")).toMatch(/^2 synod: .* add --from damage/);
  expect(await failure("restore nowhere")).toBe("2 synod: nowhere is not a directory\n");
  expect(await failure("backup list --stored")).toMatch(/^2 synod: the deployment has no bucket/);
  expect(await failure("restore good/damage")).toMatch(/^1 synod: damage: .* nothing was restored. --replace/);
  expect(await succeeds("kv get k --namespace damage")).toContain("new");
  expect(JSON.parse(await succeeds("restore renamed --replace --json"))).toMatchObject({ into: "damage", revision: 2 });
  expect(await succeeds("kv get k --namespace damage")).toContain("old");
});

it("[Y7] an interrupted restore changes nothing, and the next one passes lost responses and shows its progress", async () => {
  const address = `${url()}/ns/large`;
  for (let batch = 0; batch < 5; batch += 1) {
    const operations = Array.from({ length: 1000 }, (_, at) => ({ put: { key: `${batch}/${at}`, value: "old" } }));
    await call(`${address}/batch`, "POST", { operations });
  }
  const faulty = await proxy();
  const loseEachOnce = (): void => {
    const seen = new Set<string>();
    faulty.faultOf = ({ path }) => (seen.size < seen.add(path).size ? "lose" : undefined);
  };
  loseEachOnce();
  expect(await succeeds("backup large --namespace large", { url: faulty.url })).toContain("5,000 keys");
  await succeeds("kv put 0/0 new --namespace large");
  const isRestoring = async () => JSON.stringify((await call(`${address}/status`)).json).includes('"restoring"');
  for (const signal of ["SIGTERM", "SIGKILL"] as const) {
    const earlier = faulty.to("/pages/1").length;
    faulty.faultOf = ({ path }) => (path.endsWith("/pages/1") ? "hang" : undefined);
    const { child, ended } = start(["restore", "large", "--replace"], { url: faulty.url });
    await eventually("the second page", async () => (faulty.to("/pages/1").length > earlier ? true : null));
    child.kill(signal);
    expect((await ended).stderr.includes("has not replaced the data")).toBe(signal === "SIGTERM");
    await eventually("the state", async () => ((await isRestoring()) === (signal === "SIGKILL") ? true : null));
    expect(await succeeds("kv get 0/0 --namespace large")).toContain("new");
  }
  faulty.faultOf = ({ path }) => (path.endsWith("/finish") ? "lose" : undefined);
  const late = start(["restore", "large", "--replace"], { url: faulty.url });
  await eventually("the switch", async () => faulty.to("/finish")[0]?.status ?? null);
  late.child.kill("SIGINT");
  const finishes = faulty.to("/finish").length;
  await eventually("two more", async () => (faulty.to("/finish").length > finishes + 1 ? true : null));
  faulty.faultOf = () => undefined;
  expect(await late.ended).toMatchObject({ code: 0, stdout: expect.stringContaining("restored into") as unknown });
  await succeeds("kv put 0/0 new --namespace large");
  loseEachOnce();
  const onTerminal = ["script", "-qec", `$SYNOD restore large --replace --url ${faulty.url}`, "/dev/null"];
  const { code, stdout } = await startProgram(onTerminal, { input: null }).ended;
  expect([code, stdout]).toEqual([0, expect.stringMatching(/verifying large\S+ [\d,]+ of [^]*restored into large/)]);
  for (const name of ["0/0", "4/999"]) expect(await succeeds(`kv get ${name} --namespace large`)).toContain("old");
});

it("[Y10] makes the old secrets work on a new deployment, and revives none on one that had its own", async () => {
  const [old, fresh] = [await newServer(), await newServer()];
  const rules = [
    { ns: "a", on: "keys", may: ["read"] },
    { ns: "a", on: "operator", may: ["backup"] },
  ];
  const { secret } = (await call(`${old}/tokens`, "POST", { name: "reader", rules })).json;
  const statusAt = async (at: string) =>
    (await call(`${at}/ns/a/kv/k`, "GET", undefined, { authorization: `Bearer ${String(secret)}` })).status;
  const untilListed = async (at: string, names: string) =>
    eventually(names, async () => {
      const listed = (await call(`${at}/namespaces`)).json["namespaces"] as readonly { readonly name: string }[];
      return listed.map(({ name }) => name).join() === names ? true : null;
    });
  expect((await run(["backup", "none", "--all"], { url: old })).stderr).toContain("no listed namespace has data");
  for (const address of [`${old}/ns/a`, `${old}/ns/b`, `${fresh}/ns/own`]) await call(`${address}/kv/k`, "PUT", {});
  await Promise.all([untilListed(old, "a,b"), untilListed(fresh, "own")]);
  const limited = await run(["backup", "limited", "--all"], { url: old, env: { SYNOD_TOKEN: String(secret) } });
  expect([limited.code, limited.stderr, readdirSync(join(directory, "limited"))]).toEqual([
    1,
    expect.stringMatching(/only the root token.*--no-tokens/),
    [".gitignore", "a"],
  ]);
  await succeeds("backup without --namespace a --no-tokens", { url: old });
  // A killed command has left the only backup of another namespace unfinished.
  mkdirSync(join(directory, "without/0/20261226T120000.000Z-7"), { recursive: true });
  expect(await run(["restore", "without", "--all", "--replace"], { url: old })).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("restored into a") as unknown,
    stderr: expect.stringContaining("no finished backup of 0") as unknown,
  });
  expect(existsSync(join(directory, "without/_system"))).toBe(false);
  expect(await succeeds("backup all --all", { url: old })).toMatch(/^a\/.*\nb\/.*\n_system\/.*1 API token/);
  expect(await succeeds("restore all --all", { url: fresh })).toMatch(/into a .*\n.*into b .*\n.*into _system/);
  expect(await statusAt(fresh)).toBe(200);
  await untilListed(fresh, "a,b,own");
  await call(`${old}/tokens/reader`, "DELETE");
  expect(await succeeds("restore all --all --replace", { url: old })).toContain(
    "not restored: this deployment has had API tokens",
  );
  expect((await call(`${old}/tokens`)).json["tokens"]).toEqual([]);
});

it("the cron trigger of synod/worker writes to R2, and the command lists, verifies and restores from there", async () => {
  const deployment = await deployWithBucket(directory, "synod");
  const options = { url: deployment.url, env: { SYNOD_TOKEN: rootToken } };
  const root = { authorization: `Bearer ${options.env.SYNOD_TOKEN}` };
  const cron = async () => expect(await deployment.cron()).toBe("ok");
  await succeeds("kv put k old", options);
  const listing = async () => JSON.stringify((await call(`${options.url}/namespaces`, "GET", undefined, root)).json);
  await eventually("the namespace", async () => ((await listing()).includes("default") ? true : null));
  await cron();
  expect(await succeeds("backup list --stored", options)).toMatch(/^default\/\S+ {2}finished: 1 key.*\n$/);
  await call(
    `${options.url}/tokens`,
    "POST",
    { name: "t", rules: [{ ns: "default", on: "store", may: ["read"] }] },
    root,
  );
  await cron();
  expect(await succeeds("backup verify --stored", options)).toMatch(
    /^_system\/\S+ {2}verified: 1 API token.*\ndefault\/.*\n$/,
  );
  await succeeds("kv put k new", options);
  expect(await succeeds("recover unused --stored", options)).toContain("2 namespaces needed no recovery");
  await succeeds("restore --stored --replace", options);
  expect(await succeeds("kv get k", options)).toContain("old");
});

it("saves and restores a namespace whose pages end at keys of control characters", async () => {
  await using synod = new Synod(url(), { namespace: "control-keys", timeout: 120 });
  const keys = Array.from({ length: 300 }, (_, at) => String(at).padStart(1024, "\u0001"));
  await Promise.all(keys.map(async (key) => synod.put(key, "x".repeat(4_000))));

  await succeeds("backup control-keys --namespace control-keys");
  await succeeds("restore control-keys --namespace control-copy");
  await using copy = new Synod(url(), { namespace: "control-copy", timeout: 120 });
  expect((await copy.list("")).entries).toHaveLength(keys.length);
});
