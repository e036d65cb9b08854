/** Lookups of a service with more instances than one response holds, on virtual time. */
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { deployment } from "./deployment.ts";
import { useVirtualTime } from "./scripted-server.ts";
import { idsOf, add } from "./instances.ts";

useVirtualTime();
afterAll(digestAtOnce());
beforeEach(() => void vi.spyOn(console, "warn").mockImplementation(() => undefined));
afterEach(() => void vi.unstubAllGlobals());

describe("[S16] the list of instances", () => {
  it("has all of 1,200 instances, the nearest first", async () => {
    const client = deployment();
    const regionOf = (at: number): string => (at < 50 ? "oc" : at < 150 ? "enam" : "weur");
    const owner = client();
    for (let at = 0; at < 1200; at += 1) await add(owner, at + 1, { region: regionOf(at) });
    const web = client().service("web", { near: "weur" });
    for (const found of [await web.instances(), (await web.changes().next()).value ?? []]) {
      expect(new Set(idsOf(found)).size).toBe(1200);
      const regions = found.map(({ region }) => region);
      expect(regions.filter((region, at) => region !== regions[at - 1])).toEqual(["weur", "enam", "oc"]);
    }
  });
});
