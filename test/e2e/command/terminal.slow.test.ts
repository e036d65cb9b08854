/** What `synod` tells only a person at a terminal, and the advice in its errors. */
import { spawnSync } from "node:child_process";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import type { ClaimJson } from "../../../src/client/json-types.ts";
import { localWorker } from "../../../src/launcher/bundle.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import type { Rule } from "../../../src/tokens/rules.ts";
import { servedSynod, type Served } from "../../support/served.ts";
import { steeredSynod } from "../../support/steered-synod.ts";
import { commandFixture } from "./fixture.ts";
import { isInstalled } from "../../support/missing.ts";

const { run, startProgram } = commandFixture();
const itOnTerminal = it.skipIf(!isInstalled(spawnSync("script", ["--version"]).status === 0, "bsdutils"));
const rootToken = "a-root-secret-that-is-long-enough-not-to-be-guessed";
let server: Served;
let root: Synod;

beforeAll(async () => {
  server = await servedSynod({ environment: { SYNOD_TOKEN: rootToken } });
  root = new Synod(server.url, { token: rootToken });
  await run(["queue", "pause", "mail"], as(rootToken));
  await root.enqueue("mail", 1);
});
afterAll(async () => {
  root.close();
  await server.stop();
});

const as = (token: string) => ({ url: server.url, env: { SYNOD_TOKEN: token } });
let tokens = 0;

async function tokenWith(...rules: readonly Partial<Rule>[]): Promise<string> {
  const response = await fetch(`${server.url}/tokens`, {
    method: "POST",
    headers: { authorization: `Bearer ${rootToken}`, "content-type": "application/json" },
    body: JSON.stringify({
      name: `reader-${(tokens += 1)}`,
      rules: rules.map((rule) => ({ ns: "default", may: ["read"], ...rule })),
    }),
  });
  return ((await response.json()) as { secret: string }).secret;
}

async function onTerminal(line: string, token: string): Promise<{ code: number | null; text: string }> {
  const program = ["script", "-qec", `$SYNOD ${line}`, "/dev/null"];
  const { code, stdout } = await startProgram(program, { ...as(token), input: null }).ended;
  return { code, text: stdout.replaceAll("\r\n", "\n") };
}

const paused = "  warning: 1 job waits. The queue mail is paused\n    synod queue jobs --state waiting mail\n";
const filtered = "This list is filtered: it has only what the API token may read.\n";

itOnTerminal("status lists a new warning before old dead jobs", async () => {
  const { url, skip, stop } = await steeredSynod();
  onTestFinished(stop);
  const list = async (): Promise<string> => {
    const { stdout } = await startProgram(["script", "-qec", "$SYNOD status", "/dev/null"], { url, input: null }).ended;
    return stdout.replaceAll("\r\n", "\n");
  };
  const send = async <Json>(path: string, body: object): Promise<Json> => {
    const headers = { "content-type": "application/json" };
    return (await fetch(url + path, { method: "POST", headers, body: JSON.stringify(body) })).json() as Json;
  };
  await run(["enqueue", "old", "1"], { url });
  const { jobs } = await send<ClaimJson>("/queues/old/claims", {});
  await send("/attempts", {
    attempts: jobs.map(({ id, token }) => ({ id, token, failed: { message: "", retry: false } })),
  });
  await skip(2 * 3_600_000);

  const older = "\nOlder than an hour:\n  critical: the queue old has 1 dead job";
  await expect.poll(list).toContain(`\nNothing new needs attention.\n${older}`);
  await run(["queue", "pause", "mail"], { url });
  await run(["enqueue", "mail", "1"], { url });
  await expect.poll(list).toContain(`\nNeeds attention:\n${paused}${older}`);
  expect(await list()).toMatch(/without a retry\. The last one died 2 h ago\n$/);

  const checks = [{ kind: "plain", status: "critical" }];
  await send("/services", { register: [{ service: "web", instance: "a", address: "127.0.0.1", port: 9, checks }] });
  await expect.poll(list).toContain("so lookups find none\n    synod services --health critical web\n");
});

itOnTerminal("status ends with the list as text, unless JSON was asked for or a program reads it", async () => {
  const { code, text } = await onTerminal("status", rootToken);
  expect([code, text.slice(text.indexOf("\n"))]).toEqual([0, `\n\nNeeds attention:\n${paused}`]);
  const json = { attention: { items: [{ kind: "stalled-queue", name: "mail" }] }, namespace: "default" };
  expect(JSON.parse((await onTerminal("status --json", rootToken)).text)).toMatchObject(json);
  const { stdout, stderr } = await run(["status"], as(rootToken));
  expect([JSON.parse(stdout), stderr]).toMatchObject([json, ""]);
  expect((await onTerminal("status --namespace other", rootToken)).text).toMatch(/\n\nNothing needs attention.\n$/);
});

itOnTerminal("status advises no command for a silent region", async () => {
  const { url, stop } = await startSingle({ dataDir: null, port: 0, ...localWorker });
  onTestFinished(stop);
  await fetch(`${url}/_local/regions/wnam/hang`, { method: "POST" });
  await expect
    .poll(async () => (await onTerminal(`status --url ${url}`, "")).text)
    .toMatch(/:\n {2}warning: wnam does not answer. Writes go on with enam and weur\n$/);
  const other = await onTerminal(`status --url ${url} --namespace other`, "");
  expect(other.text).toMatch(/:\n {2}warning: wnam does not answer.*\n$/);
});

itOnTerminal("status keeps an item in one line, whatever a lock's owner is called", async () => {
  await root.lock("deploy", { owner: "ci\n  critical: \u202e", ttl: 600 });
  void root.lock("deploy", { ttl: 600, wait: Infinity }).catch(() => undefined);
  await expect
    .poll(async () => (await onTerminal("status --long-wait 0", rootToken)).text)
    .toContain("\n  warning: the lock deploy is held by ci\\u000a  critical: \\u202e");
});

itOnTerminal("status shows a limited token its part of the list", async () => {
  const operator = await onTerminal("status", await tokenWith({ on: "store" }));
  expect(operator.text).toContain(`\nNothing needs attention.\n${filtered}`);
  const { code, text } = await onTerminal("status", await tokenWith({ on: "jobs", name: "mail" }));
  expect([code, text]).toEqual([2, expect.stringContaining(`Needs attention:\n${paused}${filtered}`)]);
  expect(text).toContain("store:read");
});

itOnTerminal("a list says that it is filtered, but not to a program", async () => {
  const token = await tokenWith(
    ...[{ on: "jobs", prefix: "shop-" } as const, { on: "jobs", name: "*" } as const],
    ...[{ on: "locks", may: ["write"] } as const, { on: "locks", ns: "other" } as const],
  );
  const note = "synod: this list is filtered:";
  for (const [nouns, reason] of [
    [["queue", "workflow", "schedule"], "the API token may read only shop-*, *"],
    [["locks", "elections"], "the API token lacks locks:read"],
    [["leases"], "it has only the leases of this API token"],
  ] as const)
    for (const noun of nouns)
      expect(await onTerminal(`${noun} list`, token)).toEqual({ code: 0, text: `${note} ${reason}\n` });
  expect(await run(["queue", "list"], as(token))).toEqual({ code: 0, stdout: "", stderr: "" });
  expect((await onTerminal("locks list --namespace other", token)).text).not.toContain(note);
  expect((await onTerminal("queue list", rootToken)).text).not.toContain(note);
});

it("suggests --namespace to a token that is refused in the default namespace, and only there", async () => {
  const token = await tokenWith({ on: "keys", ns: "shop" });
  const advice = "For another namespace, pass --namespace or set SYNOD_NAMESPACE";
  expect((await run(["kv", "get", "a"], as(token))).stderr).toContain(advice);
  const { code, stderr } = await run(["kv", "get", "a", "--namespace", "other"], as(token));
  expect([code, stderr]).toEqual([2, expect.not.stringContaining(advice)]);
});
