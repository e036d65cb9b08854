/**
 * Holds the signals that operators watch against reality. Each row causes a fault on a real server, and makes a real
 * call. The call's error and the signals must name the cause, and the signals must clear when the fault ends.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { EtcdCalls } from "../../support/etcd-calls.ts";
import { bridgeFlags, expectQuiet, expire, faults, matching, setBack, signalsOf, withFault } from "./faults.ts";
import { useSites, type Running } from "./site.ts";

const startSite = useSites();

it("[G58] a healthy server raises no signal, also after a step of its clock that stops no write", async () => {
  const site = await startSite();
  await site.must("PUT /kv/a", "1");
  await expectQuiet(site);

  await site.moveClock(-5);
  expect(await site.must("GET /status")).not.toContain("set back");
  await expectQuiet(site);
});

it.for(faults)("[G58] $name is named by the error and by each signal, until it ends", async (fault, context) => {
  await withFault(startSite, fault, context, async (site) => {
    const { warning, stopsReads } = fault;
    const monitor = matching(new RegExp(`^503 .*${warning.source}`));
    await expect
      .poll(async () => signalsOf(site))
      .toEqual({ monitor, warnings: matching(warning), needsOperator: "1", command: matching(warning) });
    if (stopsReads) expect((await site.ask("GET /health")).status).toBe(503);
  });
});

it("[T8] writes work again after the announced wait, and an idle namespace works throughout", async () => {
  const site = await startSite();
  await site.moveClock(-7_200);
  await site.must("PUT /ns/idle/kv/a", "1");
  await site.moveClock(7_200);
  await site.must("PUT /kv/a", "1");
  await setBack.cause(site);

  expect(await site.must("GET /ns/idle/status")).not.toContain("set back");
  await site.must("PUT /ns/idle/kv/a", "2");
  await site.must("GET /kv/a");
  await site.must("PUT /decisions/a", "1");

  // The doctor's own namespace is new, so its writes succeed.
  const doctor = site.start(["doctor", "--timeout", "10"]);
  await expect.poll(doctor.said).toMatch(/^failed +clock .*in default: the clocks were set back/m);

  // Acceptors allow a lead of 10 s, which the wait leaves out.
  const wait = Number(/another (\d+) s/.exec(await site.must("GET /status"))?.[1]);
  expect(wait).toBeLessThanOrEqual(3_590);
  await site.moveClock(wait);
  expect(await site.must("GET /status")).not.toContain("set back");
  await expectQuiet(site);
});

it("[T8] /monitor also names a clock that stops only the writes of API tokens", async () => {
  const site = await startSite();
  await site.moveClock(-7_200);
  await site.must("PUT /kv/a", "1");
  await site.moveClock(7_200);
  await site.createToken("new");
  await setBack.cause(site);

  await expect.poll(async () => (await signalsOf(site)).monitor).toMatch(/^503 in _system: the clocks were set back/);
  await setBack.repair(site);
  await expectQuiet(site);
});

describe("an API token that ends", () => {
  const linesWith = (text: string, { said }: Running): number => said().split(text).length - 1;

  it("[G58] [I26] is named by the error, the probes and the log of synod etcd, until it is valid again", async () => {
    const site = await startSite();
    const file = join(site.directory, "token");
    writeFileSync(file, await site.createToken("bridge"));
    const bridge = site.start(["etcd", ...bridgeFlags(site), "--token-file", file]);
    await expect.poll(bridge.said).toContain("gRPC API on");
    const url = /gRPC API on (\S+),/.exec(bridge.said())?.[1] ?? "";
    const client = new EtcdCalls(url);
    onTestFinished(() => client.close());

    const put = async (): Promise<string> => client.call("Put", { key: "YQ==" }).then(() => "ok", String);
    const probes = async (): Promise<readonly number[]> =>
      Promise.all(["/health", "/readyz", "/livez"].map(async (path) => (await fetch(url + path)).status));
    await expect.poll(put).toBe("ok");
    await expect.poll(probes).toEqual([200, 200, 200]);
    expect(bridge.said()).not.toContain("API token");

    await expire(site);
    await expect.poll(put).toContain("invalid auth token");
    await expect.poll(bridge.said).toContain("refuses the API token of --token-file");
    await expect.poll(probes).toEqual([503, 503, 200]);

    const change = site.start(["token", "change", "bridge", "--expires", "never"]);
    expect(await change.ended, change.said()).toBe(0);
    await expect.poll(put).toBe("ok");
    await expect.poll(probes).toEqual([200, 200, 200]);
    await expect
      .poll(() => [linesWith("refuses", bridge), linesWith("accepts the API token again", bridge)])
      .toEqual([1, 1]);
  });
});
