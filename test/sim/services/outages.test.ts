/** Single outages with exact times, in a simulated deployment. */
import { expect, it, onTestFinished } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { Deployment } from "./deployment.ts";
import { World } from "../world.ts";

function deployed() {
  onTestFinished(digestAtOnce());
  const world = new World(1);
  const deployment = new Deployment(world, ["wnam", "enam", "weur"], () => "answers");
  const send = async (method: string, path: string, body?: object): Promise<unknown> => {
    const texts: string[] = [];
    const call = { method, path, ...(body === undefined ? {} : { body }) };
    deployment.spawn(async () => texts.push((await deployment.fetch("wnam", call))?.text ?? "null"));
    for (let ms = 0; texts.length === 0 && ms < 10_000; ms += 10) await world.run(10);
    return JSON.parse(texts.join(""));
  };
  const listed = async () => ((await send("GET", "/services/web")) as { instances: unknown[] }).instances.length;
  return { world, deployment, send, listed };
}

const instance = { address: "10.0.0.1", port: 80 };

it.each([2, 9])("[E4] %i instances with a ttl of 3 s outlive a pause of 9 s, by one ttl", async (count) => {
  const { world, deployment, send, listed } = deployed();
  const register = Array.from({ length: count }, (_, n) => ({ service: "web", instance: `${n}`, ...instance, ttl: 3 }));
  await send("POST", "/services", { register });
  for (const { process } of deployment.sites) process.suspend();
  await world.run(9_000);
  for (const { process } of deployment.sites) process.resume();
  await world.run(2_500);
  expect(await listed()).toBe(count);
  await world.run(5_000);
  expect(await listed()).toBe(0);
});

it("[E4] a lease of etcd's API can be kept alive after an outage that was longer than its ttl", async () => {
  const { world, deployment, send } = deployed();
  await send("POST", "/v3/lease/grant", { ID: "7", TTL: "10" });
  for (const site of deployment.sites) deployment.setUp(site, false);
  await world.run(30_000);
  for (const site of deployment.sites) deployment.setUp(site, true);
  await world.run(6_000);
  expect(await send("POST", "/v3/lease/keepalive", { ID: "7" })).toMatchObject({ result: { TTL: "10" } });
});

it("[E4] an instance has time to renew after an outage that ends with its ttl", async () => {
  const { world, deployment, send, listed } = deployed();
  await send("PUT", "/services/web/web-1", { ...instance, ttl: 30 });
  await world.run(9_000);
  for (const site of deployment.sites) deployment.setUp(site, false);
  await world.run(21_100);
  for (const site of deployment.sites) deployment.setUp(site, true);
  await world.run(10_000);
  expect(await listed()).toBe(1);
  await world.run(30_000);
  expect(await listed()).toBe(0);
});

it("[S7] a check that runs while its region is suspended does not fail", async () => {
  const { world, deployment, send } = deployed();
  const { process } = deployment.site("weur");
  const checks = [{ kind: "http", url: "http://web.example.com/", interval: 2, timeout: 1 }];
  await send("PUT", "/services/web/web-1", { ...instance, region: "weur", checks });
  await world.run(5_000);
  const before = await send("GET", "/services/web/web-1");
  // After each suspension, chance decides whether the answer or the timeout comes first.
  for (let round = 0; round < 8; round += 1) {
    const runs = world.counts["check-run"];
    for (let ms = 0; world.counts["check-run"] === runs && ms < 3_000; ms += 1) await world.run(1);
    process.suspend();
    await world.run(4_000);
    process.resume();
    await world.run(2_000);
  }
  expect(before).toMatchObject({ status: "passing", revision: expect.any(Number) as number });
  expect(await send("GET", "/services/web/web-1")).toEqual(before);
});

it("[S9] a check that is registered while its Checker restarts does not wait for a takeover", async () => {
  const { world, deployment, send, listed } = deployed();
  const [checker] = deployment.site("weur").checkers;
  checker?.restart(false);
  const checks = [{ kind: "http", url: "http://web.example.com/", interval: 2 }];
  await send("PUT", "/services/web/web-1", { ...instance, region: "weur", checks });
  await world.run(3_000);
  expect(await listed()).toBe(0);
  checker?.restart();
  await world.run(10_000);
  expect(await listed()).toBe(1);
});
