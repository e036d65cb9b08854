/** What a lookup says when it finds no instance. */
import { expect, it } from "vitest";
import type { ServiceOptions } from "../../../src/client/index.ts";
import { scripted } from "./scripted-server.ts";

it.each<[ServiceOptions, string]>([
  [{}, "healthy instance"],
  [{ tags: [], meta: {}, near: "weur", consistency: "local" }, "healthy instance"],
  [{ tags: ["v2"], notTags: ["old"] }, "healthy instance that matches the options tags, notTags"],
  [{ meta: { zone: "a" } }, "healthy instance that matches the option meta"],
  [{ regions: ["weur"] }, "healthy instance that matches the option regions"],
  [{ failover: ["weur"] }, "healthy instance that matches the option failover"],
  [{ health: "passing" }, "passing instance"],
  [{ health: "any" }, "instance"],
])("pick with %j says that the service has no %s", async (options, what) => {
  const service = scripted(() => ({ service: "web", index: 1, revision: 1, instances: [] })).client.service(
    "web",
    options,
  );
  const message: unknown = expect.stringMatching(`the service web has no ${what}($|\\.)`);
  await expect(service.pick()).rejects.toMatchObject({ code: "instance-not-found", retryable: true, message });
});

it("pick says that the option `not` has excluded the instances", async () => {
  const instance = { instance: "web-1" };
  const service = scripted(() => ({ service: "web", index: 1, revision: 1, instances: [instance] })).client.service(
    "web",
  );
  const message: unknown = expect.stringContaining("the option `not` excludes every instance of the service web");
  await expect(service.pick({ not: instance })).rejects.toMatchObject({ code: "instance-not-found", message });
});

it("refuses to read an instance named events, instead of waiting for the end of a stream", async () => {
  const server = scripted(() => ({}));
  await expect(server.client.service("web").instance("events")).rejects.toMatchObject({ code: "invalid-argument" });
  expect(server.lines).toEqual([]);
});
