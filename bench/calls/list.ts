/** The processor time that servers need for a long list: of decisions in Synod, and of keys in etcd. */
import { randomUUID } from "node:crypto";
import { used, type System } from "../../test/support/measuring/system.ts";
import { pause } from "../../test/support/processes/gateway.ts";
import { letSettle, type Turn } from "../comparison.ts";
import { times } from "../run.ts";
import { askEtcd, base64 } from "../servers/etcd.ts";

const pageRows = 1_000;
const rowsPerWrite = 100;
/** Linux counts processor time in steps of 10 ms for each process, so a turn has several lists. */
const listsPerTurn = 3;
/** The servers' work after the last response counts too, such as that for the slowest acceptor's page. */
const afterwardsMs = 100;

/**
 * Stores the rows, and lists them once to warm the servers up.
 * @param list returns the number of rows that it has read.
 */
async function turnOf(
  system: System,
  count: number,
  write: (ids: readonly string[]) => Promise<unknown>,
  list: () => Promise<number>,
): Promise<Turn<number>> {
  for (let left = count; left > 0; left -= rowsPerWrite)
    await write(times(Math.min(left, rowsPerWrite), () => `d/${randomUUID()}`));
  await letSettle();
  await list();

  return async () => {
    const before = used(system).cpuMs;
    for (let lists = 0; lists < listsPerTurn; lists += 1) {
      const found = await list();
      if (found !== count) throw new Error(`${system.name} has listed ${found} rows instead of ${count}`);
    }
    await pause(afterwardsMs);
    return (used(system).cpuMs - before) / listsPerTurn;
  };
}

export async function synodList(system: System, count: number): Promise<Turn<number>> {
  async function ask<Reply>(query: string, init?: RequestInit): Promise<Reply> {
    const response = await fetch(`${system.gateways[0]}/decisions${query}`, init);
    if (!response.ok) throw new Error(`/decisions${query}: ${await response.text()}`);
    return (await response.json()) as Reply;
  }
  async function write(ids: readonly string[]): Promise<unknown> {
    const body = JSON.stringify({ proposals: ids.map((id) => ({ id, value: "chosen" })) });
    return ask("", { method: "POST", headers: { "content-type": "application/json" }, body });
  }
  async function list(cursor = ""): Promise<number> {
    const query = `?prefix=d/&limit=${pageRows}${cursor && `&cursor=${cursor}`}`;
    const page = await ask<{ decisions: unknown[]; cursor: string | null }>(query);
    return page.decisions.length + (page.cursor === null ? 0 : await list(page.cursor));
  }
  return turnOf(system, count, write, list);
}

export async function etcdList(system: System, count: number): Promise<Turn<number>> {
  const [url = ""] = system.gateways;
  async function write(ids: readonly string[]): Promise<unknown> {
    const success = ids.map((id) => ({ request_put: { key: base64(id), value: base64("chosen") } }));
    return askEtcd(url, "kv/txn", { success });
  }
  async function list(from = "d/"): Promise<number> {
    const range = { key: base64(from), range_end: base64("d0"), limit: pageRows };
    const { kvs, more } = await askEtcd<{ kvs: { key: string }[]; more?: true }>(url, "kv/range", range);
    return kvs.length + (more ? await list(`${atob(kvs.at(-1)?.key ?? "")}\0`) : 0);
  }
  return turnOf(system, count, write, list);
}
