/** The scenarios of `main.ts`. Callers call a service without a pause, through each recipe of the manual. No call may fail. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../../scripts/package/new-project.ts";
import { localWorker } from "../../../src/launcher/bundle.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { assertNoNetwork } from "../../support/network-namespace.ts";
import { run } from "../services/programs.ts";
import { startCaller, type Caller } from "./callers.ts";
import { launchInstance, type Instance } from "./instances.ts";
import { manual, replaced, startBridge, startDnsmasq, startHaproxy, startNginx, startUnbound } from "./recipes.ts";

assertNoNetwork();

const [unbound, dnsmasq] = ["127.0.0.2", "127.0.0.3"];
const ports = { nginx: 8001, haproxy: 8002, defaultHolds: 8003, withoutStale: 8004 };
/** Longer than haproxy's default holds of 30 s, plus the ttl of the records. Also longer than the ttl of the instances. */
const standstillMs = 45_000;

const synod = await startSingle({ dataDir: null, port: 8787, ...localWorker });

/** The running instances by address, oldest first. */
const instances = new Map<string, Instance>();

async function startInstance(): Promise<void> {
  const instance = await launchInstance(synod.url);
  instances.set(instance.address, instance);
}

const withOwnBridge = async (recipe: string): Promise<string> => (await startBridge()).usedBy(recipe);

async function send(method: string, path: string, body?: object): Promise<void> {
  const headers = { "content-type": "application/json" };
  const response = await fetch(`${synod.url}${path}`, { method, headers, body: JSON.stringify(body ?? {}) });
  assert.ok(response.ok, await response.text());
}

/** Waits until each caller has reached each running instance once more. */
async function untilAllAreCalled(callers: readonly Caller[]): Promise<void> {
  await Promise.all(
    callers.map(async ({ name, answers }) => {
      const before = answers.length;
      // `getaddrinfo` sorts the addresses, so its callers may always use the same instance.
      const wanted = name.startsWith("getaddrinfo") ? 1 : instances.size;
      const reached = (): number => new Set(answers.slice(before).filter((one) => instances.has(one))).size;
      await until(`calls through ${name}`, async () => reached() >= wanted);
    }),
  );
}

/** Prints the calls that end during `events`, and fails the suite if one of them has failed. */
async function scenario(title: string, callers: readonly Caller[], events: () => Promise<void>): Promise<void> {
  const before = callers.map(({ answers, failures }) => ({ answers: answers.length, failures: failures.length }));
  const began = Date.now();
  await events();
  await untilAllAreCalled(callers);

  console.log(`${title} (${Math.round((Date.now() - began) / 1000)} s)`);
  for (const [at, { name, answers, failures }] of callers.entries()) {
    const failed = failures.slice(before[at]?.failures);
    const calls = answers.slice(before[at]?.answers).length + failed.length;
    console.log(`  ${name.padEnd(28)} ${failed.length} of ${calls} calls failed ${[...new Set(failed)].join(", ")}`);
    if (failed.length > 0) process.exitCode = 1;
  }
}

async function rollingDeployment(): Promise<void> {
  for (const [address, old] of [...instances]) {
    await startInstance();
    instances.delete(address);
    await old.drain();
  }
}

async function hang(regions: readonly string[], ms: number): Promise<void> {
  for (const region of regions) await send("POST", `/_local/regions/${region}/hang`);
  await sleep(ms);
  for (const region of regions) await send("POST", `/_local/regions/${region}/resume`);
}

/** A bridge that has never reached Synod refuses a company's own name, and resolves the target of an SRV record. */
async function checkOwnReplies(): Promise<void> {
  const port = (await startBridge()).usedBy("5300");
  const dig = async (name: string): Promise<string> => (await run("dig", ["@127.0.0.1", "-p", port, name])).stdout;

  assert.match(await dig("payroll.corp.test"), /status: REFUSED/);
  assert.match(await dig("7f000009.addr.synod"), /\sA\s+127\.0\.0\.9$/m);
}

async function standstill(): Promise<void> {
  process.kill(synod.pid, "SIGSTOP");
  await Promise.all([sleep(standstillMs), checkOwnReplies()]);
  process.kill(synod.pid, "SIGCONT");

  // A new instance shows that the callers get current answers again.
  await startInstance();
  // An instance that had expired in the standstill would be missing from the answers of this time.
  await sleep(10_000);
}

/** Calls the proxy until the oldest instance gets a call, and dies before it responds. */
async function death(proxyPort: number): Promise<void> {
  const [address, victim] = [...instances][0] ?? assert.fail("no instance runs");
  instances.delete(address);
  await until(`the death of ${address}`, async () => {
    const response = await fetch(`http://127.0.0.1:${proxyPort}/kill/${address}`);
    assert.equal(response.status, 200, await response.text());
    return victim.hasEnded();
  });
  await sleep(5_000);
}

/** unbound must return the SRV records of a host name and of a tag with dots, with lower-case targets in any case. */
async function checkRecordsThroughUnbound(): Promise<void> {
  const srv = async (name: string): Promise<string> =>
    (await run("dig", [`@${unbound}`, name, "SRV", "+short"])).stdout;

  await send("PUT", "/services/named/named-1", { address: "localhost", port: 80, ttl: 600 });
  await send("PUT", "/services/tagged/tagged-1", { address: "127.0.0.1", port: 80, ttl: 600, tags: ["v1.2"] });
  await until("the SRV record of a tag", async () => (await srv("v1.2.TAGGED.service.SYNOD")) !== "");
  assert.match(await srv("v1.2.TAGGED.service.SYNOD"), / 80 7f000001\.addr\.synod\.$/m);
  assert.match(await srv("named.service.synod"), / 80 localhost\.$/m);
}

/** unbound shares the SOA record among negative answers. Its ttl tells further caches how long a service is absent. */
async function checkAbsenceThroughUnbound(): Promise<void> {
  const authority = async (name: string): Promise<string> =>
    (await run("dig", [`@${unbound}`, name, "AAAA", "+noall", "+authority"])).stdout;

  await authority("absent.service.synod");
  await authority("7f000001.addr.synod");
  assert.match(await authority("absent.service.synod"), /^synod\.\s+[0-5]\s+IN\s+SOA/m);
}

for (let count = 0; count < 3; count += 1) await startInstance();
const bridge = await startBridge();
startNginx(ports.nginx, bridge.usedBy(manual.nginx));
const plainBridge = await startBridge(replaced(manual.bridge, / --listen /, " --serve-stale 0 --listen "));
startNginx(ports.withoutStale, plainBridge.usedBy(manual.nginx));

await startUnbound(unbound, await withOwnBridge(manual.unbound)).says(/start of service/);
await startDnsmasq(dnsmasq, await withOwnBridge(manual.dnsmasq)).says(/started/);
startHaproxy(ports.haproxy, await withOwnBridge(manual.haproxy));
// The recipe's holds outlast any test. Without them, only the bridge keeps haproxy's servers.
startHaproxy(ports.defaultHolds, await withOwnBridge(replaced(manual.haproxy, /^ *hold \w+ 1d\n/gm, "")));
for (const port of Object.values(ports)) {
  const url = `http://127.0.0.1:${port}/`;
  await until(url, async () => (await fetch(url).catch(() => null))?.ok);
}

const proxied = [
  startCaller("nginx", `http://127.0.0.1:${ports.nginx}/`),
  startCaller("haproxy", `http://127.0.0.1:${ports.haproxy}/`),
  startCaller("haproxy with default holds", `http://127.0.0.1:${ports.defaultHolds}/`),
];
const all = [
  ...proxied,
  startCaller("getaddrinfo with unbound", "http://web.service.synod:8080/", unbound),
  startCaller("getaddrinfo with dnsmasq", "http://web.service.synod:8080/", dnsmasq),
];
const control = startCaller("nginx with --serve-stale 0", `http://127.0.0.1:${ports.withoutStale}/`);

await checkAbsenceThroughUnbound();
await scenario("Nothing fails", all, checkRecordsThroughUnbound);
await scenario("A rolling deployment", all, rollingDeployment);
await scenario("The nearest region hangs", all, async () => hang(synod.regions.slice(0, 1), 15_000));
await scenario("Synod stands still", all, standstill);

console.log(`  ${control.name}: ${control.failures.length} calls failed, as they must`);
assert.ok(control.failures.length > 0, "the standstill has not harmed the callers of a bridge without stale answers");
assert.match(bridge.said(), /an outage has begun[^]*the outage has ended/);

await scenario("All regions hang", all, async () => hang(synod.regions, 15_000));
// `getaddrinfo` returns a dead instance until it has expired, so only the proxies can hide a death.
await scenario("An instance dies during a call of nginx", proxied, async () => death(ports.nginx));
await scenario("An instance dies during a call of haproxy", proxied, async () => death(ports.haproxy));

// This is the first process of its namespace, so all others end with it.
process.exit();
