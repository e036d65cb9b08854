/** Health checks in the real runtime, within the platform's limits. */
import { createServer } from "node:http";
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from "vitest";
import { startStrict, type Strict } from "../../support/strict/launcher.ts";
import { allOff, documented } from "../../support/strict/switches.ts";
import { served } from "../../support/served.ts";
import { Client, httpCheck, startTarget, type Target } from "./client.ts";

let strict: Strict;
let target: Target;

beforeAll(async () => {
  [strict, target] = await Promise.all([startStrict({ switches: documented }), startTarget()]);
});
afterEach(async () => strict.set({ ...allOff, ...documented }));
afterAll(async () => {
  await strict.stop();
  await target.stop();
});

/** Registers one instance for each URL. Its check runs once, and has a long timeout. */
async function register(client: Client, service: string, urls: readonly string[], check: object = {}): Promise<void> {
  const instances = urls.map((url, at) => ({
    service,
    instance: `${service}-${100 + at}`,
    address: "127.0.0.1",
    port: 80,
    checks: [{ kind: "http", url, interval: 3600, timeout: 60, ...check }],
  }));
  await client.ask("POST", "/services", { register: instances });
}

it("120 checks pass, and no alarm makes more than 50 requests", async () => {
  const client = new Client(strict, "many");
  await register(client, "web", Array<string>(120).fill(target.url));
  await expect.poll(async () => client.statusesOf("web")).toEqual(Array(120).fill("passing"));
  expect((await strict.report()).refused).toEqual([]);
});

it("[S11] a target that answers passes before any of 12 that hang has reached its timeout", async () => {
  const silent = await served(createServer(() => undefined));
  onTestFinished(async () => silent.stop());
  const client = new Client(strict, "hanging");
  await register(client, "web", [...Array<string>(12).fill(silent.url), target.url]);
  await expect.poll(async () => client.statusesOf("web")).toContain("passing");
  expect((await client.checksOf("web")).filter(({ output }) => output.startsWith("no result yet"))).toHaveLength(12);
});

it("[S7] a pause that outlasts the timeout of a run does not count against its target", async () => {
  let requests = 0;
  const server = createServer((_, response) => {
    requests += 1;
    // The first request gets no response, as if the pause had kept it from leaving.
    if (requests === 1) void strict.pause(7_000);
    else response.end("fine");
  });
  const paused = await served(server);
  onTestFinished(async () => paused.stop());
  const client = new Client(strict, "paused");
  await register(client, "web", [paused.url], { timeout: 4 });
  await expect.poll(async () => (await client.checksOf("web"))[0]?.output).toMatch(/^HTTP/);
  expect(await client.statusesOf("web")).toEqual(["passing"]);
});

it("[S11] a request for the status restores an alarm that the platform has given up", async () => {
  const client = new Client(strict, "lost");
  await client.ask("PUT", "/services/web/web-1", httpCheck(`${target.url}/lost`));
  await expect.poll(async () => client.statusesOf("web")).toEqual(["passing"]);
  await strict.set({ alarmRetryMs: 1, failingAlarms: ["checker lost", "standby lost"] });
  await expect.poll(async () => (await strict.report()).alarmsGivenUp.join()).toMatch(/checker \w+ lost/);
  await strict.set({ failingAlarms: ["standby lost"] });
  target.failing.add("/lost");
  await client.ask("GET", "/status");
  await expect.poll(async () => client.statusesOf("web")).toEqual(["critical"]);
});
