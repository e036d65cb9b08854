/**
 * The reference model (oracle) of the store. It keeps every revision, change and command for ever, and has no rows,
 * caches or cleanup. It uses the reduced times and limits of the store's tests. It omits limits that small tests never
 * reach.
 */
import type {
  Batch,
  Command,
  ExpiryGuard,
  Fence,
  Operation,
  Outcome,
  Part,
  Refusal,
} from "../../../src/store/shared/command.ts";
import type { EventQuery, StoreEvent } from "../../../src/store/engine/history/events.ts";
import { prefixRange } from "../../../src/store/shared/transaction.ts";
import type { KeyRange, Transaction, TxnResponse } from "../../../src/store/shared/transaction.ts";
import { revision, type ByteString, type Revision } from "../../../src/support/brand.ts";
import { failed, holds, putOutcome } from "./conditions-model.ts";
import { decide, entryOf, inOrder, refusalOf, run, within } from "./transaction-model.ts";
import type { Decided, Draft, ModelEntry, Keys } from "./transaction-model.ts";

interface ModelLease {
  readonly ttlMs: number;
  readonly renewal: number;
  readonly renewedAt: number;
  readonly granted: boolean;
  readonly group: string | null;
  readonly heldUntil: number | null;
}

/** One key, changed once. */
interface Changed {
  readonly at: number;
  readonly key: ByteString;
  /** null: deleted. */
  readonly after: ModelEntry | null;
  readonly before: ModelEntry | null;
}

export interface ModelLimits {
  readonly deadlineAheadMs: number;
  readonly sessionLifeMs: number;
}

type Of<Type extends Operation["type"]> = Extract<Operation, { readonly type: Type }>;

export class StoreModel {
  readonly #limits: ModelLimits;
  #keys: Keys = new Map();
  /** The keys at each revision; 0 and 1 are the empty store. */
  readonly past: Keys[] = [new Map(), new Map()];
  readonly #changed: Changed[] = [];
  readonly leases = new Map<string, ModelLease>();
  /** E5: the last renewals of leases that have ended and have keys left. */
  readonly #ending = new Map<string, number>();
  readonly #remembered = new Map<
    string,
    { readonly fingerprint: string | undefined; readonly deadline: number; readonly outcome: Outcome }
  >();
  readonly #sessions = new Map<string, { readonly next: number; readonly expires: number }>();
  #compacted = 0;
  #now = 0;
  #slot = 0;

  constructor(limits: ModelLimits) {
    this.#limits = limits;
  }

  get revision(): Revision {
    return revision(this.past.length - 1);
  }

  /** The last renewal of a lease that exists or has keys left. */
  renewalOf(id: string): number | undefined {
    return this.leases.get(id)?.renewal ?? this.#ending.get(id);
  }

  get now(): number {
    return this.#now;
  }

  /** The revision up to which commands have compacted the history. */
  get compacted(): number {
    return this.#compacted;
  }

  get keys(): Keys {
    return this.#keys;
  }

  apply(batch: Batch): readonly Outcome[] {
    this.#now = Math.max(this.#now, batch.stamp);
    this.#slot += 1;
    return batch.commands.map((command) => this.#command(command));
  }

  /** All matching events from a position on. */
  events({ range, also = [], from, puts, deletes, previous }: EventQuery): readonly StoreEvent[] {
    const ranges = [range, ...also];
    const index = (one: Changed): number => this.#changed.filter(({ at }) => at === one.at).indexOf(one);
    return this.#changed
      .filter((one) => one.at > from.revision || (one.at === from.revision && index(one) >= from.index))
      .filter(({ key, after }) => ranges.some((one) => within(one, key)) && (after === null ? deletes : puts))
      .map(({ at, key, after, before }) => ({
        type: after === null ? "delete" : "put",
        entry: entryOf(key, after ?? { value: new Uint8Array(0), mod: at, created: 0, version: 0, lease: null }),
        previous: previous && before !== null ? entryOf(key, before) : null,
      }));
  }

  /** When a range changed last, deletions included. */
  lastChange(range: KeyRange): number {
    return this.#changed.findLast(({ key }) => within(range, key))?.at ?? 0;
  }

  /** Runs a read-only transaction. Revisions below `floor` count as compacted. */
  read(transaction: Transaction, floor: number) {
    const unreadable = (at: number): Refusal | null =>
      at > this.revision ? "future" : at < floor ? "compacted" : null;
    const decided = decide(this.#keys, transaction);
    const refused = refusalOf({ keys: this.#keys, hasLease: () => false, unreadable }, decided);
    return refused ?? { succeeded: decided.succeeded, responses: run(new Changes(this, this.#keys), decided) };
  }

  #command(command: Command): Outcome {
    const { id, deadline, fingerprint } = command;
    const known = this.#remembered.get(id);
    if (known !== undefined && known.deadline >= this.#now) {
      this.#remembered.set(id, { ...known, deadline: Math.max(known.deadline, deadline) });
      return known.fingerprint === fingerprint ? known.outcome : { type: "id-reused" };
    }
    if (deadline < this.#now) return { type: "past-deadline" };
    const outcome = this.#judge(command);
    this.#remembered.set(id, { fingerprint, deadline, outcome });
    return outcome;
  }

  #judge(command: Command): Outcome {
    if (command.deadline > this.#now + this.#limits.deadlineAheadMs) return { type: "deadline-too-far" };
    if (command.order !== undefined) {
      const session = this.#sessions.get(command.order.session);
      const expected = session === undefined || session.expires < this.#now ? 1 : session.next;
      if (command.order.sequence !== expected) return { type: "out-of-order", expected };
      this.#sessions.set(command.order.session, {
        next: expected + 1,
        expires: this.#now + this.#limits.sessionLifeMs,
      });
    }
    if (command.guard !== undefined && !this.#isHeld(command.guard)) return this.#refused("lock-lost");
    return this.#operation(command.operation);
  }

  #isHeld({ key: queue, token }: Fence): boolean {
    const [first] = inOrder(this.#keys, prefixRange(queue));
    return first?.[1].created === token;
  }

  #operation(operation: Operation): Outcome {
    switch (operation.type) {
      case "put":
        return this.#put(operation);
      case "delete":
        return this.#delete(operation);
      case "expire":
        return this.#expire(operation);
      case "txn":
        return this.#transact(operation.transaction);
      case "grant":
        return this.#grant(operation);
      case "renew":
        return this.#renew(operation);
      case "revoke":
        return this.#revoke(operation);
      case "compact":
        return this.#compact(operation.revision);
      case "join":
        return this.#enqueue(operation);
      case "atomic":
        return this.#together(operation);
      default:
        throw new Error(`the model has no ${operation.type}`);
    }
  }

  #refused(why: Refusal): Outcome {
    return { type: "refused", why, revision: this.revision, compactedRevision: revision(this.#compacted) };
  }

  #put({ key, value, condition, lease: own, tie, needs, keepIfEqual }: Of<"put">): Outcome {
    const current = this.#keys.get(key);
    if (!holds(condition, current)) return failed(current);
    for (const known of [tie, needs?.lease]) {
      if (known !== undefined && !this.leases.has(known)) return this.#refused("lease-not-found");
    }
    if (own !== undefined && this.#ending.has(own.id)) return this.#refused("busy");
    if (own?.within !== undefined && this.#isElsewhere(own.id, own.within)) return this.#refused("lease-elsewhere");
    if (needs?.within !== undefined && this.#isElsewhere(needs.lease, needs.within)) {
      return this.#refused("lease-elsewhere");
    }
    const lease = own?.id ?? tie ?? null;
    const renewed = new Set([...(needs?.renew === true ? [needs.lease] : []), ...(own === undefined ? [] : [own.id])]);
    const cleared = [...renewed].filter((id) => (this.leases.get(id)?.heldUntil ?? null) !== null);
    if (needs?.renew === true) this.#renewLease(needs.lease);
    if (own !== undefined) this.#renewLease(own.id, { ttlMs: own.ttlMs, group: own.group ?? null });
    const isEqual = current?.lease === lease && current.value.join() === value.join();
    const isKept = keepIfEqual === true && isEqual && !cleared.some((id) => id === lease);
    const touched = cleared.flatMap((id) => this.keysOf(id)).filter((one) => one !== key);
    this.#change((draft) => {
      if (!isKept) draft.put(key, value, lease);
      for (const one of touched) touch(draft, this.#keys, one);
    });
    return putOutcome(this.#keys.get(key), isKept);
  }

  #delete({ key, condition }: Of<"delete">): Outcome {
    const current = this.#keys.get(key);
    if (!holds(condition, current)) return failed(current);
    if (current !== undefined) this.#change((draft) => draft.remove(key));
    return { type: "deleted", existed: current !== undefined, revision: this.revision };
  }

  #transact(transaction: Transaction): Outcome {
    const decided = decide(this.#keys, transaction);
    const before = {
      keys: this.#keys,
      hasLease: (id: string) => this.leases.has(id),
      // V4: an outcome that read a past revision would depend on the history that a replica retains.
      unreadable: (): Refusal => "compacted",
    };
    const refused = refusalOf(before, decided);
    if (refused !== null) return this.#refused(refused);
    let responses: readonly TxnResponse[] = [];
    this.#change((draft) => (responses = run(draft, decided)));
    return { type: "txn", revision: this.revision, succeeded: decided.succeeded, responses };
  }

  /** V5: all parts are evaluated before anything changes. */
  #together({ required, optional }: Of<"atomic">): Outcome {
    const parts = [...required, ...optional];
    const granted = required.map((part) => (part.type === "put" ? part.lease?.id : undefined));
    const hasLease = (id: string): boolean => this.leases.has(id) || granted.some((one) => one === id);
    const before = { keys: this.#keys, hasLease, unreadable: (): Refusal => "compacted" };
    const decided = new Map<Part, Decided>();
    for (const part of parts) if (part.type === "txn") decided.set(part, decide(this.#keys, part.transaction));
    for (const one of decided.values()) {
      const refused = refusalOf(before, one);
      if (refused !== null) return this.#refused(refused);
    }
    const left = new Set<Part>();
    for (const part of parts) {
      const refused = part.type === "txn" ? null : this.#partRefused(part, hasLease);
      if (refused === null) continue;
      if (refused.type !== "condition-failed" || required.includes(part)) return refused;
      left.add(part);
    }
    const start = this.revision;
    const outcomes: Outcome[] = [];
    this.#change((draft) => {
      const cleared: string[] = [];
      for (const part of parts.filter((one) => !left.has(one))) {
        outcomes.push(this.#partIn(draft, part, decided.get(part), cleared));
      }
      const tied = inOrder(draft.keys, all);
      for (const id of cleared) {
        for (const [key, { lease, mod }] of tied) if (lease === id && mod <= start) touch(draft, draft.keys, key);
      }
    });
    const [first] = outcomes;
    if (first === undefined) throw new Error("nothing is required");
    if (first.type !== "put") return { ...first, revision: this.revision } as Outcome;
    return { ...first, others: this.revision > start ? this.revision : first.revision };
  }

  #partRefused(part: Of<"put" | "delete">, hasLease: (id: string) => boolean): Outcome | null {
    const current = this.#keys.get(part.key);
    if (!holds(part.condition, current)) return failed(current);
    if (part.type === "delete") return null;
    const { lease, tie, needs } = part;
    const isMissing = [needs?.lease, tie].some((id) => id !== undefined && !hasLease(id));
    if (isMissing) return this.#refused("lease-not-found");
    if (lease !== undefined && this.#ending.has(lease.id)) return this.#refused("busy");
    const bounds = [lease, needs === undefined ? undefined : { id: needs.lease, within: needs.within }];
    const isOut = bounds.some((one) => one?.within !== undefined && this.#isElsewhere(one.id, one.within));
    return isOut ? this.#refused("lease-elsewhere") : null;
  }

  /** @param cleared leases that were suspected until this command renewed them. */
  #partIn(draft: Changes, part: Part, decided: Decided | undefined, cleared: string[]): Outcome {
    if (part.type === "txn") {
      if (decided === undefined) throw new Error("not decided");
      const { succeeded } = decided;
      return { type: "txn", revision: this.revision, succeeded, responses: run(draft, decided) };
    }
    const current = draft.keys.get(part.key);
    if (part.type === "delete") {
      if (current !== undefined) draft.remove(part.key);
      return { type: "deleted", existed: current !== undefined, revision: this.revision };
    }
    const { key, value, lease: own, tie, needs, keepIfEqual } = part;
    const renewed = [...(needs?.renew === true ? [needs.lease] : []), ...(own === undefined ? [] : [own.id])];
    for (const id of renewed) if ((this.leases.get(id)?.heldUntil ?? null) !== null) cleared.push(id);
    if (needs?.renew === true) this.#renewLease(needs.lease);
    if (own !== undefined) this.#renewLease(own.id, { ttlMs: own.ttlMs, group: own.group ?? null });
    const lease = own?.id ?? tie ?? null;
    const isEqual = current?.lease === lease && current.value.join() === value.join();
    const isKept = keepIfEqual === true && isEqual && !cleared.some((id) => id === lease);
    if (!isKept) draft.put(key, value, lease);
    return putOutcome(draft.keys.get(key), isKept);
  }

  // --- leases ---

  /** Also ends a hold. The caller must then rewrite the lease's keys. */
  #renewLease(id: string, said: Partial<Pick<ModelLease, "ttlMs" | "granted" | "group">> = {}): void {
    const known = this.leases.get(id) ?? { ttlMs: 0, granted: false, group: null };
    this.leases.set(id, { ...known, ...said, renewal: this.#slot, renewedAt: this.#now, heldUntil: null });
  }

  #isElsewhere = (id: string, prefixes: readonly ByteString[]): boolean =>
    this.keysOf(id).some((key) => !prefixes.some((prefix) => key.startsWith(prefix)));

  /** Renews a lease. If it was suspect, rewrites its keys so that watchers are notified. */
  #renewAndTell(id: string): void {
    const wasHeld = this.leases.get(id)?.heldUntil !== null;
    this.#renewLease(id);
    if (wasHeld) this.#touchAll(id);
  }

  #touchAll(id: string): void {
    const keys = this.keysOf(id);
    this.#change((draft) => keys.forEach((key) => touch(draft, this.#keys, key)));
  }

  #grant({ lease, ttlMs }: Of<"grant">): Outcome {
    if (this.leases.has(lease) || this.#ending.has(lease)) return this.#refused("lease-exists");
    this.#renewLease(lease, { ttlMs, granted: true });
    return { type: "granted", ttlMs, revision: this.revision };
  }

  #renew({ lease: id, within: prefixes }: Of<"renew">): Outcome {
    const lease = this.leases.get(id);
    if (lease === undefined) return this.#refused("lease-not-found");
    if (prefixes !== undefined && this.#isElsewhere(id, prefixes)) return this.#refused("lease-elsewhere");
    this.#renewAndTell(id);
    return { type: "renewed", ttlMs: lease.ttlMs, revision: this.revision };
  }

  #revoke({ lease: id, atMost }: Of<"revoke">): Outcome {
    if (!this.leases.has(id)) return this.#refused("lease-not-found");
    return { type: "revoked", deletedKeys: this.#end(id, atMost), revision: this.revision };
  }

  #expire({ lease: id, renewal, guard, atMost }: Of<"expire">): Outcome {
    const lease = this.leases.get(id);
    if (this.#ending.get(id) === renewal && guard === undefined) {
      return { type: "expired", deletedKeys: this.#end(id, atMost), revision: this.revision };
    }
    const isOver = lease !== undefined && this.#now >= lease.renewedAt + lease.ttlMs;
    const heldUntil = lease?.heldUntil ?? null;
    // An expiry with a guard was proposed before the hold began.
    const isVoid = heldUntil !== null && (guard !== undefined || this.#now < heldUntil);
    const ends = isOver && lease.renewal === renewal && !isVoid;
    if (ends && guard !== undefined && this.#isMassExpiry(lease, guard)) {
      const heldUntil = this.#now + guard.holdTtls * lease.ttlMs;
      this.leases.set(id, { ...lease, heldUntil });
      this.#touchAll(id);
      return { type: "suspected", heldUntil, revision: this.revision };
    }
    return { type: "expired", deletedKeys: ends ? this.#end(id, atMost) : 0, revision: this.revision };
  }

  #isMassExpiry({ group }: ModelLease, { percent, atLeast }: ExpiryGuard): boolean {
    const groupLeases = [...this.leases.values()].filter((one) => group !== null && one.group === group);
    const missing = groupLeases.filter((one) => one.heldUntil !== null || this.#now - one.renewedAt >= one.ttlMs / 2);
    return groupLeases.length >= atLeast && missing.length / groupLeases.length > percent / 100;
  }

  #end(id: string, atMost = Infinity): number {
    const all = this.keysOf(id);
    const tied = all.slice(0, atMost);
    const renewal = this.leases.get(id)?.renewal;
    if (tied.length < all.length && renewal !== undefined) this.#ending.set(id, renewal);
    this.leases.delete(id);
    this.#change((draft) => tied.forEach((key) => draft.remove(key)));
    return tied.length;
  }

  keysOf(id: string): readonly ByteString[] {
    return inOrder(this.#keys, all)
      .filter(([, kept]) => kept.lease === id)
      .map(([key]) => key);
  }

  // --- queues, history ---

  #enqueue({ waitList: queue, value, lease, ifFree }: Of<"join">): Outcome {
    if (this.#ending.has(lease.id)) return this.#refused("busy");
    const mine = this.keysOf(lease.id).find((key) => key.startsWith(queue) && key.length === queue.length + 16);
    const touched = (this.leases.get(lease.id)?.heldUntil ?? null) === null ? [] : this.keysOf(lease.id);
    const grant = [...this.#keys.keys()].some((key) => key.startsWith(queue)) ? undefined : ifFree;
    this.#renewLease(lease.id, { ttlMs: grant?.ttlMs ?? lease.ttlMs });
    const next = this.past.length;
    const key = mine ?? (`${queue}${next.toString(16).padStart(16, "0")}` as ByteString);
    this.#change((draft) => {
      if (mine === undefined) draft.put(key, value, lease.id);
      for (const one of touched) touch(draft, this.#keys, one);
    });
    const token = revision(this.#keys.get(key)?.created ?? 0);
    return {
      type: "joined",
      key,
      token,
      created: mine === undefined,
      revision: this.revision,
      ...(grant && { grantedTo: grant.nonce }),
    };
  }

  #compact(to: Revision): Outcome {
    if (to > this.revision) return this.#refused("future");
    if (to <= this.#compacted) return this.#refused("compacted");
    this.#compacted = to;
    return { type: "compacted", revision: this.revision };
  }

  /** Creates one revision if anything changes. Then deletes the leases without keys, unless they were granted. */
  #change(edit: (draft: Changes) => unknown): void {
    const changes = new Changes(this, this.#keys);
    edit(changes);
    if (changes.made.length === 0) return;
    this.#keys = changes.keys;
    this.past.push(changes.keys);
    this.#changed.push(...changes.made);
    const used = new Set([...this.#keys.values()].map((kept) => kept.lease));
    for (const [id, { granted }] of [...this.leases]) if (!granted && !used.has(id)) this.leases.delete(id);
    for (const id of [...this.#ending.keys()]) if (!used.has(id)) this.#ending.delete(id);
  }
}

const all: KeyRange = { key: "\0" as ByteString, end: "\u00ff\u00ff\u00ff" as ByteString };

/** Rewrites a key with the same value and lease. */
function touch(draft: Draft, keys: Keys, key: ByteString): void {
  const kept = keys.get(key);
  if (kept !== undefined) draft.put(key, kept.value, kept.lease);
}

/** What the next revision changes. */
class Changes implements Draft {
  readonly made: Changed[] = [];
  readonly keys: Map<ByteString, ModelEntry>;
  readonly #mod: number;
  readonly #model: StoreModel;

  constructor(model: StoreModel, keys: Keys) {
    this.#model = model;
    this.#mod = model.revision + 1;
    this.keys = new Map(keys);
  }

  put(key: ByteString, value: Uint8Array, lease: string | null): void {
    const before = this.keys.get(key) ?? null;
    const [mod, created, version] = [this.#mod, before?.created ?? this.#mod, (before?.version ?? 0) + 1];
    const after = { value, mod, created, version, lease };
    this.keys.set(key, after);
    this.made.push({ at: mod, key, after, before });
  }

  remove(key: ByteString): void {
    const before = this.keys.get(key) ?? null;
    this.keys.delete(key);
    this.made.push({ at: this.#mod, key, after: null, before });
  }

  at(past: number): Keys {
    return this.#model.past[past] ?? new Map();
  }
}
