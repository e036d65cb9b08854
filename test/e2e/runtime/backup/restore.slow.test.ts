/** Restores with real objects that wait for health checks, or carry megabytes. */
import { describe, expect, inject, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { freshNamespace, get, jsonIn, put, putJson, send, until } from "../../../runtime/api.ts";
import { backUp, restore } from "./requests.ts";

describe("a restore in place", () => {
  it("starts the health checks of a namespace that had none", async () => {
    const [source, target, server] = [freshNamespace(), freshNamespace(), inject("checkedServer")];
    const name = `restored-${crypto.randomUUID()}`;
    const steer = async (status: number) =>
      fetch(`${server}/control/${name}`, { method: "PUT", body: JSON.stringify({ status, body: "" }) });
    await steer(200);
    const instance = {
      address: "10.0.0.1",
      port: 80,
      region: "wnam",
      checks: [{ kind: "http", url: `${server}/${name}`, interval: 1 }],
    };
    expect(await (await putJson(`${source}/services/web/i1`, instance)).json()).not.toHaveProperty("code");
    const statusIn = async (ns: string, status: string) =>
      until(status, async () =>
        (await jsonIn(await get(`${ns}/services/web/i1`)))["status"] === status ? true : null,
      );
    await statusIn(source, "passing");
    await restore(target, await backUp(source));
    await steer(500);
    await statusIn(target, "critical");
    for (const ns of [source, target]) await send("DELETE", `${ns}/services/web/i1`);
  });
});

it("the largest value passes, also if JSON makes it six times as long", async () => {
  const [source, target] = [freshNamespace(), freshNamespace()];
  await put(`${source}/kv/k`, new Uint8Array(limits.requests.valueBytes));
  await restore(target, await backUp(source));
  expect((await (await get(`${target}/kv/k`)).bytes()).length).toBe(limits.requests.valueBytes);
});
