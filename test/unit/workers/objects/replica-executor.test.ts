/** A replica's executor with real acceptors and a disk that fails when the test says so. */
import { expect, it } from "vitest";
import { defaultPlacement } from "../../../../src/replica/consensus/leader-placement.ts";
import { unshared } from "../../../../src/support/memory/memory-budget.ts";
import { leaseId, requestId, revision } from "../../../../src/support/brand.ts";
import { utf8 } from "../../../../src/support/bytes.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import type { SqlRow, SqlValue } from "../../../../src/support/storage/sql.ts";
import type { ClientRequest } from "../../../../src/replica/messages.ts";
import { userKey } from "../../../../src/store/shared/key-space.ts";
import { prefixRange } from "../../../../src/store/shared/transaction.ts";
import { decodeAcceptorRequest, encodeAcceptorReply } from "../../../../src/wire/acceptor-codec.ts";
import { AcceptorExecutor } from "../../../../workers/objects/acceptor/acceptor-executor.ts";
import { ReplicaExecutor, type ReplicaPlatform } from "../../../../workers/objects/replica/replica-executor.ts";
import { NodeSql } from "../../../support/node-sql.ts";

const regions = ["wnam", "enam", "weur"];
const address = { namespace: "n", region: "wnam" };

class DiskFailure extends Error {}

/** One replica and three acceptors, in virtual time. Messages take 1 ms. */
class Deployment {
  readonly alarms: number[] = [];
  #now = 1_800_000_000_000;
  #timers: { readonly at: number; readonly run: () => void }[] = [];
  readonly #random = seededRandom(1);
  readonly #sql = new NodeSql();
  readonly #acceptors = new Map(regions.map((region) => [region, this.#acceptor(region)]));
  #failsNext = false;
  #replica = new ReplicaExecutor(this.#platform());

  /** Restarts the replica from its rows. Its timers and the answers to its messages are lost. */
  restart(): void {
    this.#timers = [];
    this.#replica = new ReplicaExecutor(this.#platform());
  }

  ask(request: ClientRequest): unknown {
    const replies: unknown[] = [];
    const answer = (reply: object): void => void replies.push(reply);
    this.#replica.request(address, (handle) => ({ type: "client", handle, request }), answer);
    this.#runUntil(() => replies.length > 0);
    return replies[0];
  }

  ringAlarm(): void {
    this.#now = this.alarms.at(-1) ?? this.#now;
    this.#replica.alarm(address);
  }

  /** The keys of all changes that a watch from the first revision gets. */
  changedKeys(): readonly string[] {
    const range = prefixRange(userKey(utf8("")));
    const query = { range, from: { revision: revision(1), index: 0 }, puts: true, deletes: true, previous: false };
    const page = this.#replica.ensureStarted(address).store.events(query, { events: 100, bytes: 10_000, changes: 100 });
    return page.type === "compacted" ? [] : page.events.map(({ entry }) => entry.key);
  }

  get hasBufferedRows(): boolean {
    return this.#replica.running?.rows.hasBuffered ?? false;
  }

  /** Lets time pass until the buffered rows are written. */
  writeBufferedRows(disk: "works" | "fails"): void {
    this.#failsNext = disk === "fails";
    this.#runUntil(() => !this.hasBufferedRows);
  }

  #runUntil(isDone: () => boolean): void {
    for (let left = 10_000; left > 0 && !isDone(); left -= 1) {
      const next = this.#timers.sort((one, other) => one.at - other.at).shift();
      if (next === undefined) return;
      this.#now = Math.max(this.#now, next.at);
      try {
        next.run();
      } catch (error) {
        if (!(error instanceof DiskFailure)) throw error;
      }
    }
  }

  #after(ms: number, run: () => void): () => void {
    const timer = { at: this.#now + ms, run };
    this.#timers.push(timer);
    return () => {
      this.#timers = this.#timers.filter((other) => other !== timer);
    };
  }

  #acceptor(object: string): AcceptorExecutor {
    const sql = new NodeSql();
    const platform = { sql, object, random: this.#random, now: () => this.#now, usedBytes: () => 0 };
    return new AcceptorExecutor({ ...platform, after: this.#after.bind(this), transaction: (work) => work() });
  }

  #askAcceptor(region: string, message: string): string | null {
    const request = decodeAcceptorRequest(message);
    const acceptor = this.#acceptors.get(region);
    return request.ok && acceptor !== undefined ? encodeAcceptorReply(acceptor.receive(request.body)) : null;
  }

  /** The first write fails, so there is nothing to roll back. */
  #execute(statement: string, bindings: readonly SqlValue[]): readonly SqlRow[] {
    if (!this.#failsNext || /^\s*(SELECT|WITH)/.test(statement)) return this.#sql.all(statement, ...bindings);
    this.#failsNext = false;
    throw new DiskFailure();
  }

  #platform(): ReplicaPlatform {
    const self = { cluster: "c", ...address, lists: [regions] };
    return {
      sql: { all: (statement, ...bindings) => this.#execute(statement, bindings) },
      now: () => this.#now,
      settings: () => ({
        self,
        random: this.#random,
        expiryGuard: null,
        placement: defaultPlacement,
        memory: unshared,
        usedBytes: () => 0,
      }),
      allowed: () => ({ calls: Infinity, fetches: Infinity }),
      isHere: () => true,
      isTimerDue: () => false,
      transaction: (work) => work(),
      after: (ms, then) => this.#after(ms, then),
      call: (_port, { region }, message, _timeoutMs, answer) =>
        void this.#after(1, () => answer(this.#askAcceptor(region, message))),
      setAlarm: (at) => void this.alarms.push(at),
      stop: () => this.restart(),
      othersReadRows: () => false,
      onStarted: () => undefined,
      onStepped: () => undefined,
    };
  }
}

const put = (name: string): ClientRequest => ({
  type: "write",
  id: requestId(name),
  operation: { type: "put", key: userKey(utf8(name)), value: utf8(name), condition: { type: "always" } },
});

it("[L2] a write stays in the history if its buffered rows cannot be written", () => {
  const deployment = new Deployment();
  for (const [name, disk] of [
    ["before", "works"],
    ["failed", "fails"],
    ["after", "works"],
  ] as const) {
    expect(deployment.ask(put(name))).toMatchObject({ type: "outcome" });
    if (disk === "fails") expect(deployment.hasBufferedRows).toBe(true);
    deployment.writeBufferedRows(disk);
  }
  deployment.restart();
  expect(deployment.changedKeys()).toEqual(["before", "failed", "after"].map((name) => userKey(utf8(name))));
});

it("[L5] buffered rows are written before a reply that depends on them", () => {
  const deployment = new Deployment();
  for (const name of ["first", "second"]) deployment.ask(put(name));
  expect(deployment.hasBufferedRows).toBe(true);
  deployment.ask({ type: "read", consistency: { type: "local", maxAgeMs: null }, query: { type: "position" } });
  expect(deployment.hasBufferedRows).toBe(false);
});

it("[E6] a replica with a lease sets its next alarm after one has rung", () => {
  const deployment = new Deployment();
  const operation = { type: "grant", lease: leaseId("L"), ttlMs: 60_000 } as const;
  deployment.ask({ type: "write", id: requestId("grant"), operation });
  const before = deployment.alarms.length;
  deployment.ringAlarm();
  deployment.ask(put("a"));
  expect(deployment.alarms.length).toBeGreaterThan(before);
});

it("[E6] the rows of a lease are written in the step that sets its alarm", () => {
  const deployment = new Deployment();
  for (const name of ["first", "second"]) deployment.ask(put(name));
  expect([deployment.hasBufferedRows, deployment.alarms.length]).toEqual([true, 0]);

  const operation = { type: "grant", lease: leaseId("L"), ttlMs: 60_000 } as const;
  deployment.ask({ type: "write", id: requestId("grant"), operation });
  expect([deployment.hasBufferedRows, deployment.alarms.length]).toEqual([false, 1]);
});
