/** The lists for operators show a limited API token nothing beyond its rules, not even in a cursor. */
import { expect, it } from "vitest";
import type { Rule } from "../../../src/tokens/rules.ts";
import { decodeCursor } from "../../../workers/http/routing/cursors.ts";
import { freshNamespace, get, postJson, put, putJson } from "../api.ts";
import { createToken } from "../tokens.ts";

type Page = Readonly<Record<string, readonly { readonly name: string }[]>> & { readonly cursor: string | null };

async function readerOf(path: string, ...rules: readonly Omit<Rule, "ns" | "may">[]) {
  const ns = path.slice("/ns/".length);
  const { headers } = await createToken([
    ...rules.map((rule): Rule => ({ ...rule, ns, may: ["read"] })),
    { ns, on: "locks", prefix: "hidden", may: ["write"] },
    { ns: "elsewhere", on: "locks", may: ["read"] },
  ]);
  return async (route: string): Promise<Response> => get(path + route, headers);
}

it.each(["locks", "elections"])("%s", async (kind) => {
  const ns = freshNamespace();
  for (const name of ["a", "a-hidden", "b/1", "b/2", "b/x/1", "bhidden", "c", "hidden"]) {
    await postJson(`${ns}/${kind}/${encodeURIComponent(name)}`, {
      ttl: 300,
      ...(kind === "elections" && { value: "v" }),
    });
  }
  const unused = Array.from({ length: 9 }, (_, at) => ({ name: `b0-${at}` }));
  const rules = [
    { name: "c" },
    { prefix: "b/x" },
    { prefix: "b/" },
    { name: "a" },
    { name: "a" },
    { prefix: "hidden\0" },
    ...unused,
  ];
  const read = await readerOf(ns, ...rules.map((rule) => ({ ...rule, on: "locks" as const })));
  const pagesOf = async (query: string): Promise<readonly string[]> => {
    const pages: string[] = [];
    for (let rest = ""; ;) {
      const page: Page = await (await read(`/${kind}?${query}${rest}`)).json();
      pages.push(page[kind]?.map(({ name }) => name).join(" ") ?? JSON.stringify(page));
      if (page.cursor === null) return pages;
      expect(decodeCursor(page.cursor).after).not.toContain("hidden");
      rest = `&cursor=${page.cursor}`;
    }
  };
  expect(await pagesOf("limit=100")).toEqual(["a b/1 b/2 b/x/1", "c"]);
  expect(await pagesOf("limit=2")).toEqual(["a b/1", "b/2 b/x/1", "", "c"]);
  expect(await pagesOf("prefix=b/1")).toEqual(["b/1"]);
  expect(await pagesOf("prefix=a")).toEqual(["a"]);
  expect(await pagesOf("prefix=hid")).toEqual([""]);
});

it("folders and sizes need the whole prefix", async () => {
  const ns = freshNamespace();
  for (const key of ["own%2Fa%2F1", "hidden%2F1"]) await put(`${ns}/kv/${key}`, "v");
  const read = await readerOf(ns, { on: "keys", prefix: "own/" });
  expect(await (await read("/kv?prefix=own/&separator=/")).json()).toMatchObject({ folders: [{ prefix: "own/a/" }] });
  for (const query of ["separator=/", "keysOnly=true", "prefix=own&separator=/"])
    expect((await read(`/kv?${query}`)).status).toBe(403);
});

it("counts, ages and metrics", async () => {
  const ns = freshNamespace();
  for (const name of ["hidden", "own"]) {
    await putJson(`${ns}/services/${name}/${name}-1`, { address: "10.0.0.1", port: 80, ttl: 300 });
    await postJson(`${ns}/queues/${name}/jobs`, { data: 1 });
  }
  const read = await readerOf(ns, { on: "services", prefix: "own" }, { on: "jobs", name: "own" }, { on: "store" });
  for (const route of ["/services?counts=true&prefix=own", "/queues?ages=true", "/metrics"]) {
    const text = await (await read(route)).text();
    expect([text.includes('"own"'), text.includes("hidden")], text).toEqual([true, false]);
  }
  expect(await (await read("/services?counts=true")).text()).not.toContain("hidden");
  expect((await (await readerOf(ns, { on: "jobs" }))("/metrics")).status).toBe(403);
});
