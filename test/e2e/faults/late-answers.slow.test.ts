/** Requests that shared a call, were answered by another replica, and get the first answer after their response. */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { startCluster } from "../../../src/launcher/cluster.ts";
import { limits } from "../../../src/support/limits.ts";
import { eventually, leaderAt, put, urlOf } from "../../support/processes/gateway.ts";

it("are still alive then, so the runtime has nothing to complain about", async () => {
  const logged: string[] = [];
  const cluster = await startCluster({ log: (line) => logged.push(line) });
  try {
    await eventually("a write", async () => ((await put(`${urlOf(cluster, "wnam")}/kv/first`, "x")).ok ? true : null));
    const leader = await leaderAt(urlOf(cluster, "wnam"));
    const region = leader === "enam" ? "weur" : "enam";
    const burst = async (): Promise<unknown> =>
      Promise.all(Array.from({ length: 24 }, async (_, at) => put(`${urlOf(cluster, region)}/kv/${at}`, "x")));
    // Now this gateway sends writes straight to the leader.
    for (let count = 0; count < 4; count += 1) await burst();
    cluster.link(region, leader, { cut: true });
    await burst();
    cluster.heal();
    await eventually(
      "a write at the leader",
      async () => (await put(`${urlOf(cluster, leader)}/kv/a`, "x")).ok || null,
    );
    await burst();
  } finally {
    await cluster.stop();
  }
  expect(logged.filter((line) => line.includes("request context"))).toEqual([]);
});

it("a wait may end while another request reads its API token again", async () => {
  const logged: string[] = [];
  const cluster = await startCluster({ log: (line) => logged.push(line) });
  try {
    const url = urlOf(cluster, "wnam");
    await eventually("a write", async () => ((await put(`${url}/kv/first`, "x")).ok ? true : null));
    const body = JSON.stringify({ name: "app", rules: [{ ns: "default", on: "services", may: ["read"] }] });
    const created = await fetch(`${url}/tokens`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body,
    });
    const { secret } = (await created.json()) as { readonly secret: string };
    const headers = { authorization: `Bearer ${secret}` };
    // Reading the token needs another region, but ending a wait does not.
    for (const region of ["enam", "weur"]) cluster.link("wnam", region, { delayMs: 600 });
    const gapMs = 100;
    const waits = Array.from({ length: limits.tokens.tokenGoodMs / gapMs }, async (_, at) => {
      await sleep(at * gapMs);
      const response = await fetch(`${url}/services/web?consistency=local&index=1&wait=1`, { headers });
      await response.text();
      return response.status;
    });
    expect(await Promise.all(waits)).toContain(200);
  } finally {
    await cluster.stop();
  }
  expect(logged.filter((line) => line.includes("request context"))).toEqual([]);
});
