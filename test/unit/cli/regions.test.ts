/** What `synod regions` decides by itself. `test/e2e/regions.slow.test.ts` runs it against a cluster. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { invoke } from "../../../src/cli/command.ts";
import { changeSet, regionsAfter, type Wanted } from "../../../src/cli/regions/change.ts";
import { regions as command } from "../../../src/cli/regions/command.ts";
import type { RegionsJson } from "../../../src/client/json-types.ts";
import { Transport } from "../../../src/client/transport/transport.ts";

const regions = ["wnam", "enam", "weur"];
const healthy: RegionsJson = {
  epoch: 1,
  regions,
  lost: [],
  silent: [],
  change: null,
  configured: [regions],
  revision: 1,
};
const replace = (region: string, by = region, force = false): Wanted => ({ type: "replace", region, by, force });
const set = (wanted: readonly string[], force = false): Wanted => ({ type: "set", regions: wanted, force });

it.each<[string, Partial<RegionsJson>, Wanted, readonly string[] | null]>([
  ["an unused namespace", { epoch: null }, set(["oc", "me", "afr"], true), null],
  ["a working acceptor", {}, replace("weur"), null],
  ["a working acceptor, by force", {}, replace("weur", "weur", true), regions],
  ["a lost acceptor", { lost: ["weur"] }, replace("weur"), regions],
  ["a silent acceptor", { silent: ["weur"] }, replace("weur"), regions],
  ["another region than the lost one", { lost: ["enam"] }, replace("weur"), null],
  ["a region that is no member", {}, replace("oc", "me", true), null],
  ["another region in its place", {}, replace("weur", "eeur"), ["wnam", "enam", "eeur"]],
  ["the same set in another order", {}, set(regions.toReversed()), null],
  ["the same set with a lost acceptor", { lost: ["enam"] }, set(regions), regions],
  ["an incomplete change", { change: { from: regions, waitingFor: ["enam"] } }, set(regions), regions],
])("the next set for %s", (_, found, wanted, expected) => {
  expect(regionsAfter({ ...healthy, ...found }, wanted)).toEqual(expected);
});

it.each([
  ["set wnam,enam", /3 or 5 regions, not 2/],
  ["set wnam,enam,weur,oc", /3 or 5 regions, not 4/],
  ["set wnam,enam,WNAM", /"wnam" is named twice/],
  ["set wnam,enam,mars", /unknown region "mars"/],
  ["replace weur --with mars", /--with: unknown region/],
  ["replace", /the arguments are: synod regions replace REGION/],
  ["set wnam,enam,weur --with oc", /--with does not belong/],
  ["--force", /--force does not belong/],
])("synod regions %s is refused before any request", async (line, reason) => {
  await expect(invoke(command, line.split(" "))).rejects.toThrow(reason);
});

describe("a change", () => {
  function run(states: readonly string[], waitMs: number) {
    const [bodies, seen]: [string[], string[]] = [[], []];
    const fetch = async (_: string, { body }: RequestInit): Promise<Response> => {
      const state = states[bodies.push(body as string) - 1];
      if (state === "lost") throw new Error("the connection was reset");
      return Response.json({ state, epoch: 2, regions, waitingFor: ["weur"], revision: 1 });
    };
    const options = {
      allowSharedDataCentre: true,
      waitMs,
      onProgress: ({ state }: { state: string }) => seen.push(state),
    };
    return { bodies, seen, ended: changeSet(new Transport("http://synod.test", { fetch }), 1, regions, options) };
  }

  it("[M25] repeats one request, also after a lost response", async () => {
    const { bodies, seen, ended } = run(["loading", "lost", "inheriting", "done"], 600_000);
    expect(await ended).toMatchObject({ state: "done" });
    expect(seen).toEqual(["loading", "inheriting"]);
    expect([...new Set(bodies)].map((body): unknown => JSON.parse(body))).toEqual([
      { regions, epoch: 1, id: expect.stringMatching(/^[0-9a-z]{13}$/) as unknown, allowSharedDataCentre: true },
    ]);
  });

  it("names what it waits for when its time is over", async () => {
    await expect(run(["loading"], 0).ended).rejects.toThrow(/replicas in weur are loading.*Run the command again/);
  });
});

it("--with refuses a region that the namespace has", () => {
  expect(() => regionsAfter(healthy, replace("weur", "enam"))).toThrow(/enam is one of its regions already/);
});

describe("the namespaces of the command", () => {
  afterEach(() => {
    vi.unstubAllEnvs();
    vi.unstubAllGlobals();
    vi.restoreAllMocks();
  });

  async function run(line: string, list: (cursor: string | null) => Response) {
    const [asked, logged]: [string[], string[]] = [[], []];
    vi.stubEnv("SYNOD_NAMESPACE", "own");
    vi.stubGlobal("fetch", async (url: string) => {
      const { pathname, searchParams } = new URL(url);
      if (pathname.endsWith("/namespaces")) return list(searchParams.get("cursor"));
      asked.push(pathname.split("/")[2] ?? "");
      return Response.json(healthy);
    });
    vi.spyOn(process.stdout, "write").mockReturnValue(true);
    vi.spyOn(process.stderr, "write").mockImplementation((text) => logged.push(String(text)) > 0);
    const exitCode = await invoke(command, `${line} --url http://synod.test`.split(" "));
    return { exitCode, asked: asked.toSorted(), logged: logged.join("") };
  }

  const twoPages = (cursor: string | null): Response =>
    Response.json({ namespaces: [{ name: cursor ?? "a" }], cursor: cursor === null ? "b" : null, revision: 1 });

  it("are the usual ones and all pages of the list, which may be incomplete", async () => {
    const { exitCode, asked, logged } = await run("replace weur", twoPages);
    expect([exitCode, asked]).toEqual([0, ["_system", "a", "b", "default", "own"]]);
    expect(logged).toMatch(/^Changed 0 namespaces\.\nA namespace .* is not listed\. .*--namespace\.\n$/);
  });

  it("are the usual ones if the list cannot be read", async () => {
    const problem = { code: "wrong-regions", status: 500, detail: "broken", retryable: false };
    const headers = { "content-type": "application/problem+json" };
    const { exitCode, asked, logged } = await run("replace weur", () =>
      Response.json(problem, { status: 500, headers }),
    );
    expect([exitCode, asked]).toEqual([3, ["_system", "default", "own"]]);
    expect(logged).toContain("cannot list the namespaces");
  });

  it("may all lack the region to replace", async () => {
    expect((await run("replace oc", twoPages)).logged).toContain("oc is not a region of any of them");
  });
});
