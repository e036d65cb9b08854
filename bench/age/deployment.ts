/** Three regions of the production code in virtual time, whose objects are evicted between an app's requests. */
import type { Sql } from "../../src/support/storage/sql.ts";
import { Cluster } from "../../test/sim/cluster.ts";
import type { ClientResult } from "../../test/sim/nodes/gateway-node.ts";
import { faultFree } from "../../test/sim/swarm.ts";
import { World } from "../../test/sim/world.ts";
import type { HttpAnswer } from "../../test/support/gateway/http.ts";

/** Cloudflare evicts an object that has been idle for this long. */
const evictionMs = 10_000;
const pollMs = 50;
const longestWaitMs = 3_600_000;

/** Totals of all regions. */
export interface Work {
  /** The rows that SQLite has returned to replicas. */
  readonly rowsRead: number;
  /** The rows that replicas have written. */
  readonly rowsWritten: number;
  /** The calls of replicas and acceptors. */
  readonly calls: number;
}

export class Deployment {
  readonly world = new World(1);
  readonly cluster: Cluster;
  #rowsRead = 0;
  #calls = 0;

  constructor() {
    const watchers = { onAcceptorStep: () => void (this.#calls += 1), onReplicaStep: () => undefined };
    this.cluster = new Cluster(this.world, faultFree, {}, watchers);
    for (const replica of this.cluster.replicas.values()) {
      replica.fromClient = this.#counted(replica.fromClient.bind(replica));
      replica.fromPeer = this.#counted(replica.fromPeer.bind(replica));
      const all = replica.sql.all.bind(replica.sql);
      replica.sql.all = (statement, ...bindings) => {
        const rows = all(statement, ...bindings);
        this.#rowsRead += rows.length;
        return rows;
      };
    }
  }

  #counted<Args extends unknown[]>(call: (...args: Args) => void): (...args: Args) => void {
    return (...args) => {
      this.#calls += 1;
      call(...args);
    };
  }

  /** Sends a request of the public API. @throws {Error} unless it succeeds, because a failure would distort the counts. */
  async send<Body>(method: string, path: string, body?: unknown, headers: Record<string, string> = {}): Promise<Body> {
    const request = new Request(`http://127.0.0.1${path}`, {
      method,
      headers: { "content-type": "application/json", ...headers },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const results: ClientResult<HttpAnswer>[] = [];
    this.world.after(0, () => this.cluster.gateway("wnam").fetch(request, (result) => results.push(result)));
    await this.until(`${method} ${path}`, () => results.length > 0);
    const [result] = results;
    if (result?.type !== "answer" || result.answer.status >= 300)
      throw new Error(`${method} ${path} has failed: ${JSON.stringify(result)}`);
    return JSON.parse(result.answer.text) as Body;
  }

  async until(what: string, isDone: () => boolean): Promise<void> {
    const deadline = this.world.now + longestWaitMs;
    while (!isDone()) {
      if (this.world.now > deadline) throw new Error(`${what} does not end`);
      await this.world.run(pollMs);
    }
  }

  /** Waits until the objects are idle, and evicts them. The gateway loses its memory too. */
  async evict(): Promise<void> {
    const { replicas, acceptors, gateways } = this.cluster;
    await this.world.run(evictionMs);
    await this.until("the replicas' work", () => [...replicas.values()].every(({ isIdle }) => isIdle));
    for (const node of [...replicas.values(), ...acceptors.values(), ...gateways.values()]) node.restart();
  }

  /** Counts what `task` causes until the objects are evicted again. */
  async count(task: () => Promise<unknown>): Promise<Work> {
    const before = this.#totals();
    await task();
    await this.evict();
    const after = this.#totals();
    return {
      rowsRead: after.rowsRead - before.rowsRead,
      rowsWritten: after.rowsWritten - before.rowsWritten,
      calls: after.calls - before.calls,
    };
  }

  #totals(): Work {
    const rowsWritten = [...this.cluster.replicas.values()].reduce((sum, { sql }) => sum + sql.changes, 0);
    return { rowsRead: this.#rowsRead, rowsWritten, calls: this.#calls };
  }
}

/** The number of rows in each table of a database. */
export function rowsByTable(sql: Sql): Readonly<Record<string, number>> {
  const names = sql.all("SELECT name FROM sqlite_master WHERE type = 'table'").map(({ name }) => String(name));
  const rowsIn = (name: string): number => Number(sql.all(`SELECT count(*) AS n FROM ${name}`)[0]?.["n"]);
  return Object.fromEntries(names.map((name) => [name, rowsIn(name)]));
}
