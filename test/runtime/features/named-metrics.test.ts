/** The parameters `election` and `service` of `/metrics`. */
import { expect, it } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import { expectProblem, freshNamespace, get, postJson, putJson, send, until } from "../api.ts";
import { createToken } from "../tokens.ts";

const instance = { address: "127.0.0.1", port: 80, ttl: 300 };

/** The samples of elections and services, without the label `namespace`. */
async function samplesAt(path: string, headers?: Record<string, string>): Promise<readonly string[]> {
  const response = await get(path, headers);
  const text = await response.text();
  expect(response.status, text).toBe(200);
  const samples = text.split("\n").filter((line) => /^synod_(election|service)_/.test(line));
  return samples.map((line) => line.slice("synod_".length).replace(/namespace="[^"]*",/, ""));
}

it("[G73] [Z22] an API token gets only names that it may read, and learns nothing of others", async () => {
  const path = freshNamespace();
  const ns = path.slice("/ns/".length);
  for (const name of ["own", "hidden"]) {
    await postJson(`${path}/elections/${name}`, { value: "v", ttl: 300 });
    await putJson(`${path}/services/${name}/${name}-1`, instance);
  }
  const { headers } = await createToken([
    { ns, on: "store", may: ["read"] },
    { ns, on: "locks", prefix: "own", may: ["read"] },
    { ns, on: "services", name: "own", may: ["read"] },
    { ns, on: "locks", name: "hidden", may: ["write"] },
  ]);

  expect(await samplesAt(`${path}/metrics`, headers)).toEqual([]);
  expect(await samplesAt(`${path}/metrics?election=own&election=own-2&service=OWN`, headers)).toEqual([
    'election_candidates{election="own"} 1',
    'election_candidates{election="own-2"} 0',
    'election_fencing_token{election="own"} 2',
    'service_healthy{service="own"} 1',
  ]);
  for (const query of ["election=hidden", "election=absent", "service=hidden", "service=own-2"])
    await expectProblem(await get(`${path}/metrics?election=own&${query}`, headers), 403, "forbidden");
});

it("[G73] a warning is healthy, and a critical check or a maintenance is not", async () => {
  const path = freshNamespace();
  for (const status of ["passing", "warning", "critical"]) {
    await putJson(`${path}/services/${status}/${status}`, { ...instance, checks: [{ kind: "plain", id: status }] });
    await putJson(`${path}/services/${status}/${status}/checks/${status}`, { status });
  }
  await putJson(`${path}/services/paused/paused`, instance);
  expect((await putJson(`${path}/services/paused/paused/maintenance`, { reason: "repair" })).ok).toBe(true);

  const samples = await samplesAt(`${path}/metrics?service=passing&service=warning&service=critical&service=paused`);
  expect(samples.map((line) => line.at(-1)).join("")).toBe("1100");
});

it("[G73] a standby counts as a candidate, and only a new leader changes the fencing token", async () => {
  const path = freshNamespace();
  const scrape = async (): Promise<readonly string[]> => samplesAt(`${path}/metrics?election=e`);
  await postJson(`${path}/elections/e`, { value: "first", ttl: 300 });
  const standby = postJson(`${path}/elections/e`, { value: "second", ttl: 300, wait: 60 });
  await until("the standby", async () => (await scrape()).includes('election_candidates{election="e"} 2') || null);
  await putJson(`${path}/elections/e/2`, { value: "proclaimed" });
  expect(await scrape()).toContain('election_fencing_token{election="e"} 2');

  await send("DELETE", `${path}/elections/e/2`);
  expect((await standby).status).toBe(201);
  expect(await scrape()).toEqual(['election_candidates{election="e"} 1', 'election_fencing_token{election="e"} 3']);
});

it("[G73] reports the most names, each once, and refuses more or invalid ones", async () => {
  const path = freshNamespace();
  await putJson(`${path}/services/web/web-1`, instance);
  const most = Array.from({ length: limits.requests.metricsNames }, (_, at) => `service=service-number-${at}`);
  const query = [...most, "service=SERVICE-number-0"].join("&");
  expect(await samplesAt(`${path}/metrics?${query}`)).toHaveLength(most.length);

  for (const wrong of [`${query}&election=e`, "election=", "election=a%00", "election=%FF"])
    await expectProblem(await get(`${path}/metrics?${wrong}`), 400, "invalid-query");
  await expectProblem(await get(`${path}/metrics?service=!a`), 400, "invalid-name");
});
