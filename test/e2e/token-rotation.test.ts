/** Follows the guide's rotation of a secret while a client holds a lock, watches, works and waits. */
import { spawnSync } from "node:child_process";
import { runInThisContext } from "node:vm";
import { expect, it, onTestFinished } from "vitest";
import { Synod } from "../../src/client/index.ts";
import type { TokenJson } from "../../src/client/json-types.ts";
import { isInstalled } from "../support/missing.ts";
import { commandFixture } from "./command/fixture.ts";
import { blocksOf, sessionOf } from "./support/manual-page.ts";

const { run, startProgram, client: root, url } = commandFixture();
const dayMs = 86_400_000;

function inGuide(text: string): string {
  const block = blocksOf("docs/guides/tokens.md").find((one) => one.text.includes(text));
  if (block === undefined) throw new Error(`the guide has no block with ${text}`);
  return block.text;
}

/** The guide's client, which reads its secret for each request. */
function clientOfGuide(currentSecret: () => string, send: typeof fetch = fetch): Synod {
  const source = `(Synod, url, currentSecret, fetch) => { ${inGuide("currentSecret()")}; return synod; }`;
  const create = runInThisContext(source) as (...values: unknown[]) => Synod;
  const synod = create(Synod, url(), currentSecret, send);
  onTestFinished(() => synod.close());
  return synod;
}

/** Runs the guide's commands. @returns the new secret. */
async function rotateByGuide(): Promise<string> {
  const commands = sessionOf(inGuide("synod token rotate")).map(({ command }) => command);
  const script = ["set -e", 'synod() { $SYNOD "$@"; }', ...commands, 'printf %s "$NEW_TOKEN"'].join("\n");
  const { stdout } = await startProgram(["bash", "-c", script.replace("--overlap 1d", "--overlap 10s")]).ended;
  return stdout.split("\n").at(-1) ?? "";
}

const synod = async (line: string) => run(line.split(" "));
const tokenNamed = async (name: string) => JSON.parse((await synod(`token get ${name}`)).stdout) as TokenJson;
const rules = "default:keys:read default:locks:read,write default:jobs:work default:decisions:read";

it("the guide's rotation interrupts nothing, and a revocation still ends everything", async () => {
  let secret = (await synod(`token create orders-api ${rules} --expires 1d`)).stdout.trim();
  const oldSecret = secret;
  const resumed = new Set<string>();
  const app = clientOfGuide(
    () => secret,
    async (target, init) => {
      if (secret !== oldSecret) resumed.add(new URL(target as string).pathname);
      return fetch(target, init);
    },
  );
  const failures: unknown[] = [];
  const noteFailure = (error: unknown): void => void failures.push(error);

  const held = await app.lock("held", { ttl: 30 });
  const taken = await root().lock("taken", { ttl: 300 });
  const waiting = app.lock("taken", { wait: 300 }).catch(noteFailure);
  const decision = app.decision("winner", { wait: 300 }).catch(noteFailure);
  const watch = app.watch({ key: "order" });
  const change = watch.next().catch(noteFailure);
  const worker = app.work("mail", () => "sent");
  worker.finished.catch(noteFailure);
  await expect.poll(() => watch.connected).toBe(true);
  await expect.poll(async () => (await root().lockInfo("taken")).waiting).toHaveLength(1);
  const [entry] = (await root().lockInfo("taken")).waiting;

  secret = await rotateByGuide();
  expect((await tokenNamed("orders-api")).expires).toBeGreaterThan(Date.now() + 89 * dayMs);
  const waits = ["/watch", "/locks/taken", "/decisions/winner", "/queues/mail/claims"];
  await expect.poll(() => failures.length > 0 || waits.every((path) => resumed.has(path))).toBe(true);
  expect(failures).toEqual([]);
  await expect(clientOfGuide(() => oldSecret).get("order")).rejects.toMatchObject({ code: "unauthorized" });

  await root().put("order", "teapot");
  expect(await change).toMatchObject({ value: { key: "order" } });
  const { id } = await root().enqueue("mail", {});
  expect(await root().job(id, { wait: 30 })).toMatchObject({ result: "sent" });
  await root().decide("winner", "a");
  expect((await decision)?.text()).toBe("a");
  await taken.release();
  expect(await waiting).toMatchObject({ token: entry?.token });
  expect(held.signal.aborted).toBe(false);
  expect(await held.release()).toBe(true);

  await synod("token revoke orders-api");
  await expect(watch.next()).rejects.toMatchObject({ code: "unauthorized" });
  await expect(worker.finished).rejects.toMatchObject({ code: "unauthorized" });
});

const itOnTerminal = it.skipIf(!isInstalled(spawnSync("script", ["--version"]).status === 0, "bsdutils"));

async function onTerminal(line: string): Promise<string> {
  const { stdout } = await startProgram(["script", "-qec", `$SYNOD ${line}`, "/dev/null"], { input: null }).ended;
  return stdout;
}

itOnTerminal("rotate prints the expiry on a terminal, apart from the secret", async () => {
  await synod(`token create mortal ${rules} --expires 2999-01-01T00:00:00Z`);
  const shown = await onTerminal("token rotate mortal --overlap 1d > /dev/null");
  expect(shown).toContain("expires at 2999-01-01T00:00:00.000Z");
  expect(shown).toContain("synod token change mortal --expires");
});

it("rotate prints only the secret in a script", async () => {
  await synod(`token create scripted ${rules} --expires 2999-01-01T00:00:00Z`);
  const { stdout, stderr } = await synod("token rotate scripted --overlap 1d");
  expect(stdout).toMatch(/^synod_\w+\n$/);
  expect(stderr).toBe("");
});

itOnTerminal("rotate prints only the secret of a token without an expiry", async () => {
  await synod(`token create lasting ${rules}`);
  expect(await onTerminal("token rotate lasting --overlap 1d")).toMatch(/^synod_\w+\s*$/);
});
