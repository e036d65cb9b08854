/** `synod.clock()`, the recipes of the guide to time and `synod time --regions` against a real server that needs a token. */
import { execFile } from "node:child_process";
import { createServer } from "node:http";
import { stripTypeScriptTypes } from "node:module";
import { resolve } from "node:path";
import { promisify } from "node:util";
import { runInThisContext } from "node:vm";
import { afterAll, expect, it, onTestFinished, vi } from "vitest";
import { Synod, SynodError } from "../../src/client/index.ts";
import { served, servedSynod } from "../support/served.ts";
import { blocksOf } from "./support/manual-page.ts";

const token = "the-root-token-of-this-test";
const server = await servedSynod({ environment: { SYNOD_TOKEN: token } });
afterAll(server.stop);

it("50 clocks behind one address synchronise with the client's token", async () => {
  // A local server counts the requests of an address only if they have Cloudflare's header.
  await using synod = new Synod(server.url, { token, timeout: 100, headers: { "cf-connecting-ip": "203.0.113.1" } });
  const clocks = await Promise.all(Array.from({ length: 50 }, async () => synod.clock()));
  for (const clock of clocks) {
    const [before, { status, earliest, latest }, after] = [Date.now(), clock.now(), Date.now()];
    expect([status, earliest <= after, before <= latest]).toEqual(["synchronised", true, true]);
  }
  await expect(new Synod(server.url).clock()).rejects.toMatchObject({ code: "unauthorized", status: 401 });
});

it("a clock measures on the connection that its first request has opened", async () => {
  const ports: unknown[] = [];
  const relay = await served(
    createServer(({ url = "", socket }, response) => {
      ports.push(socket.remotePort);
      const forwarded = fetch(server.url + url, { headers: { authorization: `Bearer ${token}` } });
      void forwarded.then(async (answer) => response.end(await answer.text()));
    }),
  );
  onTestFinished(relay.stop);
  await using _ = await new Synod(relay.url, { timeout: 60 }).clock();
  expect(ports.slice(0, 2)).toEqual([ports[0], ports[0]]);
});

it("synod time --regions prints offset and delay as this machine measures them", async () => {
  const args = [resolve(import.meta.dirname, "../../src/cli/main.ts"), "time", "--regions", "--url", server.url];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: { SYNOD_TOKEN: token } });
  type Measured = Readonly<Record<"offset_ms" | "delay_ms" | "error_bound_ms", number>>;
  const { regions } = JSON.parse(stdout) as { readonly regions: readonly { readonly machine: Measured }[] };
  expect(regions).toHaveLength(3);
  for (const { machine } of regions) {
    expect(machine.delay_ms).toBeGreaterThan(0);
    // All clocks are this machine's, so the true offset is 0. The figures are rounded.
    expect(Math.abs(machine.offset_ms)).toBeLessThanOrEqual(machine.error_bound_ms + 0.2);
  }
});

/** Runs the block of the guide that contains `marker`, with these variables. @returns the expression `result`. */
async function runRecipe<Result>(marker: string, variables: object, result: string, edit = (code: string) => code) {
  const code = blocksOf("docs/guides/time.md").find(({ text }) => text.includes(marker))?.text;
  if (code === undefined) throw new Error(`the guide has no block with ${marker}`);

  const source = `async ({ ${Object.keys(variables).join()} }) => { ${edit(code)} return ${result}; }`;
  const recipe = runInThisContext(stripTypeScriptTypes(source)) as (given: object) => Promise<Result>;
  return recipe(variables);
}

it("the guide's countdown shows the seconds until its deadline", async () => {
  await using synod = new Synod(server.url, { token, timeout: 100 });
  const countdown = { textContent: "" };
  const closesAt = Date.now() + 600_000;
  await runRecipe("setInterval", { synod, countdown, closesAt, setInterval: (show: () => void) => show() }, "null");
  expect(Math.abs(closesAt - Date.now() - 1000 * Number(countdown.textContent))).toBeLessThan(2000);
});

it("the guide's auction refuses a bid whose sender pauses between the check and the write", async () => {
  await using other = new Synod(server.url, { token, timeout: 100 });
  let hasPaused = false;
  const pausing = async (url: string, init: RequestInit): Promise<Response> => {
    if ((await new Response(init.body).text()).includes("auctions/1/bids/bob")) {
      hasPaused = true;
      await expect.poll(async () => other.get("auctions/1/open")).toBeNull();
    }
    return fetch(url, init);
  };
  await using synod = new Synod(server.url, { token, timeout: 100, fetch: pausing });

  type Bid = (bidder: string, amount: string) => Promise<boolean>;
  const openUntil = async (closesAt: number): Promise<Bid> =>
    runRecipe("auctions/1/open", { synod, SynodError, closesAt }, "bid");
  const closesAt = Date.now() + 600_000;
  const bid = await openUntil(closesAt);
  expect((await other.get("auctions/1/open"))?.expires).toBe(closesAt);
  expect(await bid("ada", "5")).toBe(true);

  // On a slow machine, the auction can end before its start or the check. It is then repeated with more time. A start
  // that comes too late changes nothing, so the first auction must not stay open.
  await other.delete("auctions/1/open");
  for (let seconds = 1; !hasPaused; seconds *= 2) {
    await openUntil(Date.now() + seconds * 1000);
    expect(await bid("bob", "6")).toBe(false);
  }
  await openUntil(Date.now() - 1000);
  expect(await bid("eve", "7")).toBe(false);
  expect((await other.list("auctions/1/bids/")).entries.map(({ key }) => key)).toEqual(["auctions/1/bids/ada"]);
});

it("the guide's commit wait publishes a change only after its timestamp", async () => {
  await using synod = new Synod(server.url, { token, timeout: 100 });
  const publish = vi.fn<(change: string, stamp: number) => number>((_, stamp) => Date.now() - stamp);
  await runRecipe("publish(change", { synod, publish, change: "a change" }, "null");
  expect(publish.mock.results[0]?.value).toBeGreaterThan(0);
});
