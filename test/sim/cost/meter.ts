/**
 * Counts what Cloudflare bills for simulated objects: calls, rows and awake time. Like the platform, it evicts
 * an object that has been idle for 10 s.
 */
import { expiringRows } from "../../support/cost/expiring-rows.ts";
import type { Cluster } from "../cluster.ts";
import type { SimAlarm } from "../nodes/sim-alarm.ts";
import type { SimSql } from "../nodes/sim-sql.ts";
import type { World } from "../world.ts";

/** Each call counts as at least this many ms of awake time, as in `test/support/cost/worker/awake.ts`. */
const leastCallMs = 50;
const evictionMs = 10_000;
/** The resolution of awake time, in ms. */
const tickMs = 10;

/** Totals since the start. */
export interface Usage {
  readonly workerRequests: number;
  readonly calls: number;
  /** With the alarms that were set, and the later deletion of each row that was added. */
  readonly rowsWritten: number;
  /** An estimate: see `countReadRows`. */
  readonly rowsRead: number;
  /** The sum of all objects. */
  readonly awakeMs: number;
  /** Lists and uploads in R2. */
  readonly bucketOperations: number;
}

export interface SimulatedObject {
  readonly sql: SimSql;
  /** False while the object has a timer or an open call of its own. Absent if `MeteredObject.begin` sees all of them. */
  readonly isIdle?: boolean;
  restart(): void;
}

export class MeteredObject {
  awakeMs = 0;
  readonly node: SimulatedObject;
  readonly #meter: Meter;
  #open = 0;
  #awakeUntil = -Infinity;
  #isAwake = false;
  #changes = 0;

  constructor(meter: Meter, node: SimulatedObject) {
    this.#meter = meter;
    this.node = node;
    countReadRows(node.sql, (rows) => void (meter.rowsRead += rows));
  }

  /** Counts a call or an alarm. */
  call(): void {
    const { world } = this.#meter;
    this.#meter.calls += 1;
    this.#meter.workedAt = world.now;
    this.#awakeUntil = world.now + leastCallMs;
    if (this.#isAwake) return;
    this.#isAwake = true;
    world.after(tickMs, () => this.#tick());
  }

  /** Keeps the object awake. @returns a function that ends this reason. Only its first call counts. */
  begin(): () => void {
    let isOpen = true;
    this.#open += 1;
    return () => {
      if (isOpen) this.#open -= 1;
      isOpen = false;
    };
  }

  /** Counts a call that keeps the object awake until its answer. @returns the function that takes the answer. */
  callUntil<Reply>(answer: (reply: Reply) => void): (reply: Reply) => void {
    this.call();
    const end = this.begin();
    return (reply) => {
      end();
      this.#meter.workedAt = this.#meter.world.now;
      answer(reply);
    };
  }

  #tick(): void {
    const meter = this.#meter;
    const { now } = meter.world;
    if (this.node.sql.changes > this.#changes) meter.workedAt = now;
    this.#changes = this.node.sql.changes;
    const hasTimer = this.#open === 0 && this.node.isIdle === false;
    if (hasTimer) meter.longestLingerMs = Math.max(meter.longestLingerMs, now - meter.workedAt);
    if (hasTimer || this.#open > 0) this.#awakeUntil = Math.max(this.#awakeUntil, now);
    if (now > this.#awakeUntil) return this.#fallAsleep();
    this.awakeMs += tickMs;
    meter.world.after(tickMs, () => this.#tick());
  }

  #fallAsleep(): void {
    const asleepSince = this.#awakeUntil;
    this.#isAwake = false;
    this.#meter.world.after(evictionMs, () => {
      if (this.#awakeUntil === asleepSince) this.node.restart();
    });
  }
}

export class Meter {
  readonly world: World;
  workerRequests = 0;
  calls = 0;
  rowsRead = 0;
  alarmWrites = 0;
  bucketOperations = 0;
  /** When any object last got a call, answered one, or wrote a row. */
  workedAt = 0;
  /** The longest time for which only a timer has kept an object awake after `workedAt`, in ms. */
  longestLingerMs = 0;
  readonly #objects = new Map<SimulatedObject, MeteredObject>();
  readonly #replicas: SimulatedObject[] = [];

  constructor(world: World) {
    this.world = world;
  }

  /** Begins to meter the object at its first use. */
  object(node: SimulatedObject): MeteredObject {
    const metered = this.#objects.get(node) ?? new MeteredObject(this, node);
    this.#objects.set(node, metered);
    return metered;
  }

  /** Meters the messages and alarms of a namespace's acceptors and replicas. */
  attach({ acceptors, replicas }: Cluster): void {
    for (const acceptor of acceptors.values()) {
      const metered = this.object(acceptor);
      const receive = acceptor.receive.bind(acceptor);
      acceptor.receive = (message, answer) => receive(message, metered.callUntil(answer));
      this.#attachAlarm(acceptor.alarm, metered);
    }
    for (const replica of replicas.values()) {
      const metered = this.object(replica);
      const fromClient = replica.fromClient.bind(replica);
      const fromPeer = replica.fromPeer.bind(replica);
      replica.fromClient = (message, answer, onAlive) => fromClient(message, metered.callUntil(answer), onAlive);
      replica.fromPeer = (message, answer) => fromPeer(message, metered.callUntil(answer));
      this.#attachAlarm(replica.alarm, metered);
      this.#replicas.push(replica);
    }
  }

  #attachAlarm(alarm: SimAlarm, metered: MeteredObject): void {
    const set = alarm.set.bind(alarm);
    alarm.set = (at) => {
      this.alarmWrites += 1;
      set(at);
    };
    alarm.onRing = () => metered.call();
  }

  /** Counts what the deployment uses while `work` runs. */
  async count(work: () => Promise<unknown>): Promise<Usage> {
    const before = this.#totals();
    await work();
    const after = this.#totals();
    return {
      workerRequests: after.workerRequests - before.workerRequests,
      calls: after.calls - before.calls,
      rowsWritten: after.rowsWritten - before.rowsWritten,
      rowsRead: after.rowsRead - before.rowsRead,
      awakeMs: after.awakeMs - before.awakeMs,
      bucketOperations: after.bucketOperations - before.bucketOperations,
    };
  }

  #totals(): Usage {
    const { rowsRead } = this;
    const objects = [...this.#objects.values()];
    const changes = sum(objects.map(({ node }) => node.sql.changes));
    const laterDeletions = sum(this.#replicas.flatMap(({ sql }) => Object.values(expiringRows(sql.all.bind(sql)))));
    // The meter's own queries are not billed.
    this.rowsRead = rowsRead;
    return {
      workerRequests: this.workerRequests,
      calls: this.calls,
      rowsWritten: changes + this.alarmWrites + laterDeletions,
      rowsRead,
      awakeMs: sum(objects.map(({ awakeMs }) => awakeMs)),
      bucketOperations: this.bucketOperations,
    };
  }
}

/**
 * Node's SQLite does not count read rows. So a statement counts the rows that it returns, and at least one. A query of
 * `sqlite_master` counts that whole table, which has no index. Other rows that a query passes over are missed.
 */
function countReadRows(sql: SimSql, add: (rows: number) => void): void {
  const all = sql.all.bind(sql);
  sql.all = (statement, ...bindings) => {
    const rows = all(statement, ...bindings);
    if (statement.includes("sqlite_master")) add(all("SELECT 1 FROM sqlite_master").length);
    else if (!statement.includes("total_changes()")) add(Math.max(1, rows.length));
    return rows;
  };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, n) => total + n, 0);
