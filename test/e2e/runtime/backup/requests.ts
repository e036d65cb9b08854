/** The requests of a backup and of a staged restore, for runtime tests. */
import { expect } from "vitest";
import { get, jsonIn, postJson, putJson, send } from "../../../runtime/api.ts";

export interface Page {
  readonly revision: number;
  readonly logTime: number;
  readonly lines: readonly { readonly type: string }[];
  readonly cursor: string | null;
}

export async function backUp(ns: string, query = ""): Promise<Page> {
  const first: Page = await (await get(`${ns}/backup${query}`)).json();
  const lines = [...first.lines];
  for (let { cursor } = first; cursor !== null;) {
    const page: Page = await (await get(`${ns}/backup?cursor=${encodeURIComponent(cursor)}`)).json();
    expect(page.revision).toBe(first.revision);
    lines.push(...page.lines);
    ({ cursor } = page);
  }
  return { ...first, lines };
}

export const ndjson = (lines: readonly object[]) => ({
  headers: { "content-type": "application/x-ndjson" },
  body: lines.map((line) => `${JSON.stringify(line)}\n`).join(""),
});
export const begin = async (ns: string, { revision, logTime }: Pick<Page, "revision" | "logTime">, replace = false) =>
  putJson(`${ns}/restore/staged/r`, { revision, logTime, replace });
export const stage = async (ns: string, lines: readonly object[], page = 0) =>
  send("PUT", `${ns}/restore/staged/r/pages/${page}`, ndjson(lines));
const finish = async (ns: string, pages = 1) => postJson(`${ns}/restore/staged/r/finish`, { pages });

export async function restore(ns: string, backup: Page): Promise<number> {
  const rows = backup.lines.filter(({ type }) => type !== "decision");
  expect([(await begin(ns, backup, true)).status, (await stage(ns, rows)).status]).toEqual([200, 200]);
  return Number((await jsonIn(await finish(ns)))["revision"]);
}
