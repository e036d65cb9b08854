/**
 * Traefik with routes from Consul's catalog and keys, and a rolling deployment of ten instances behind it. A new instance
 * is registered before it is ready, so only `synod check` keeps requests away from it. Traefik repeats no request.
 */
import { createServer } from "node:http";
import { setTimeout as pause } from "node:timers/promises";
import { served } from "../../support/served.ts";
import { freePort } from "../etcd/servers.ts";
import { at, listOf, type Tally } from "../services/tally.ts";
import { jsonAt, token, type Site } from "./site.ts";

const agent = "/agent/web-1/v1/agent";
const rule = Array.from({ length: 20 }, (_, number) => `PathPrefix(\`/shop${number}\`)`).join(" || ");
const instances = 10;

async function startInstance(site: Site, ID: string) {
  const state = { isReady: false, checked: 0, asked: 0 };
  const server = await served(
    createServer(({ url }, answer) => {
      state[url === "/health" ? "checked" : "asked"] += 1;
      answer.writeHead(state.isReady ? 200 : 503).end(ID);
    }),
  );
  site.until(server.stop);
  await site.ask("PUT", `${agent}/service/register`, {
    ID,
    Name: "shop",
    Address: "127.0.0.1",
    Port: Number(new URL(server.url).port),
    Tags: ["traefik.enable=true", `traefik.http.routers.shop.rule=${rule}`],
    Check: { HTTP: `${server.url}/health`, Interval: "1s", FailuresBeforeCritical: 3 },
  });
  return { ...server, id: ID, state };
}

async function startTraefik(site: Site): Promise<string> {
  const address = `127.0.0.1:${await freePort()}`;
  const configuration = site.file("traefik.yml", {
    global: { checkNewVersion: false, sendAnonymousUsage: false },
    entryPoints: { traefik: { address }, web: { address: `127.0.0.1:${await freePort()}` } },
    api: { insecure: true },
    providers: {
      providersThrottleDuration: "100ms",
      consulCatalog: {
        endpoint: { address: site.host, token },
        exposedByDefault: false,
        watch: true,
        refreshInterval: "1h",
      },
      consul: { endpoints: [site.host], token },
    },
  });
  site.runs("traefik", [`--configfile=${configuration}`]);
  return `http://${address}/api`;
}

const answerOf = async (url: string): Promise<string> =>
  fetch(url)
    .then(async (answer) => `${answer.status} ${await answer.text()}`)
    .catch(String);

/** Requests until `stop`, which returns all answers. */
function startLoad(url: string) {
  const answers: string[] = [];
  const stopped = new AbortController();
  const running = new Set<Promise<unknown>>();
  const clients = [1, 2, 3, 4].map(async () => {
    while (!stopped.signal.aborted) {
      const request = answerOf(url);
      running.add(request);
      answers.push(await request);
      running.delete(request);
      await pause(20);
    }
  });
  return {
    drain: async () => Promise.all(running),
    async stop(): Promise<readonly string[]> {
      stopped.abort();
      await Promise.all(clients);
      return answers;
    },
  };
}

export async function traefik(tally: Tally, site: Site): Promise<void> {
  const old = await Promise.all(
    Array.from({ length: instances }, async (_, number) => startInstance(site, `old-${number}`)),
  );
  for (const { state } of old) state.isReady = true;
  await site.ask("PUT", "/kv/traefik/http/routers/own/service", "shop@consulcatalog");
  site.check("--node", "web-1");
  const api = await startTraefik(site);
  const servers = async () =>
    listOf(at(await jsonAt(`${api}/http/services/shop@consulcatalog`), "loadBalancer", "servers")).length;
  await tally.comes("all instances are found", servers, instances);
  const web = `http://${String(at(await jsonAt(`${api}/entrypoints/web`), "address"))}`;
  await site.ask("PUT", "/kv/traefik/http/routers/own/rule", "Path(`/own`)");
  await tally.comes("a route from a key", async () => answerOf(`${web}/own`), /^200 old/);

  const load = startLoad(`${web}/shop19`);
  site.until(async () => {
    await load.stop();
  });
  for (const [number, { id, stop }] of old.entries()) {
    const { state } = await startInstance(site, `new-${number}`);
    await tally.comes("a new instance is checked", () => state.checked > 1, true);
    state.isReady = true;
    await tally.comes("it gets requests when it is ready", () => state.asked > 0, true);
    const leave = number % 2 === 0 ? `deregister/${id}` : `maintenance/${id}?enable=true`;
    await site.ask("PUT", `${agent}/service/${leave}`);
    await tally.comes("an old instance leaves", servers, instances);
    await load.drain();
    await stop();
    if (tally.mismatches.length > 0) break;
  }
  const answers = await load.stop();
  const failed = answers.filter((one) => !one.startsWith("200 "));
  tally.like("no request fails", failed, []);
  tally.notes.push(`rolling deployment: ${answers.length} requests, ${failed.length} failed`);
}
