/** Steps one replica's core on a real store, and records its messages and replies for the test. */
import { instant, requestId, slot } from "../../../src/support/brand.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import { seededRandom, type Random } from "../../../src/support/random.ts";
import { firstSet, membersOf, type Members } from "../../../src/paxos/membership.ts";
import type { Identity } from "../../../src/paxos/messages.ts";
import type {
  ClientReply,
  ClientRequest,
  PeerReply,
  ReadRequest,
  WriteRequest,
} from "../../../src/replica/messages.ts";
import type { PlacementRule } from "../../../src/replica/consensus/leader-placement.ts";
import { Replica } from "../../../src/replica/replica.ts";
import type { Trimming } from "../../../src/replica/start.ts";
import type { Event, Send, StepEffects } from "../../../src/replica/step.ts";
import { userKey } from "../../../src/store/shared/key-space.ts";
import { Store } from "../../../src/store/store.ts";
import { NodeSql } from "../../support/node-sql.ts";

export const regions = ["wnam", "enam", "weur"];
export const members = membersOf(regions.map((region) => ({ region, incarnation: `i-${region}` })));

const key = userKey(utf8("a"));
export const read: ReadRequest = {
  type: "read",
  consistency: { type: "linearizable" },
  query: { type: "get", key },
};
export const write: WriteRequest = {
  type: "write",
  id: requestId("w"),
  operation: { type: "put", key, value: utf8("1"), condition: { type: "always" } },
};

export class ReplicaHarness {
  now = 1_800_000_000_000;
  readonly sql = new NodeSql();
  /** What the store takes for the size of its database. */
  usedBytes = 0;
  readonly store = new Store(this.sql, { usedBytes: () => this.usedBytes });
  readonly replica: Replica;

  constructor(
    random: Random = seededRandom(1),
    members: Members | null = null,
    placement?: PlacementRule,
    trimming?: Trimming,
  ) {
    this.replica = new Replica({
      self: { cluster: "c", namespace: "n", region: "wnam", lists: [regions] },
      store: this.store,
      random,
      round: 0,
      followed: members === null ? null : { set: firstSet(members), isHandedOver: true, untold: [] },
      ...(placement !== undefined && { placement }),
      ...(trimming !== undefined && { trimming }),
    });
  }

  readonly sent: Send[] = [];
  readonly replies: StepEffects["reply"][number][] = [];

  step(event: Event): StepEffects {
    const outcome = this.replica.step(event, instant(this.now));
    this.sent.push(...outcome.send);
    this.replies.push(...outcome.reply);
    return outcome;
  }
  ask(handle: number, request: ClientRequest): StepEffects {
    return this.step({ type: "client", handle, request });
  }
  /** Answers the open initialization request to a region's acceptor. */
  identify(region: string, identity: Identity | null): void {
    const call = this.sent.findLast((s) => s.to.kind === "acceptor" && s.to.region === region)?.call ?? 0;
    this.step({ type: "acceptor-answer", call, reply: identity === null ? null : { type: "identity", identity } });
  }
  peerAnswers(reply: PeerReply | null): void {
    const call = this.sent.findLast((s) => s.to.kind === "replica")?.call ?? 0;
    this.step({ type: "replica-answer", call, reply });
  }
  /** Answers all open requests: the acceptors have no promise and no votes. */
  acceptorsHaveNothing(): void {
    for (const { call } of this.sent.splice(0)) {
      const extent = { floor: slot(0), highest: slot(0), next: null };
      const body = { type: "standing", promised: null, votes: [], ...extent } as const;
      this.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 1, body } });
    }
  }
  /** Delivers the next chosen values from a peer. */
  learn(...values: readonly string[]): StepEffects {
    const first = this.store.appliedSlot + 1;
    const entries = values.map((value, at) => ({ slot: slot(first + at), value }));
    return this.step({ type: "peer", handle: 0, from: "enam", request: { type: "learn", entries, leader: "enam" } });
  }
  /** Answers all open prepares with a promise without votes. */
  acceptorsPromise(): void {
    for (const { call, message } of this.sent.splice(0)) {
      if (message.type !== "protocol" || message.body.type !== "prepare") continue;
      const extent = { floor: slot(0), highest: slot(0), next: null };
      const body = { type: "promise", ballot: message.body.ballot, votes: [], clock: this.now, ...extent } as const;
      this.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 2, body } });
    }
  }
  /** Answers all open accepts with a vote. @returns the effects of the step that applied the batch. */
  acceptorsVote(): StepEffects | undefined {
    const before = this.store.appliedSlot;
    let applied: StepEffects | undefined;
    for (const { call, message } of this.sent.splice(0)) {
      if (message.type !== "protocol" || message.body.type !== "accept") continue;
      const { ballot, slot: at } = message.body;
      const reply = { type: "protocol", counter: 3, body: { type: "accepted", ballot, slot: at } } as const;
      const outcome = this.step({ type: "acceptor-answer", call, reply });
      if (this.store.appliedSlot > before) applied ??= outcome;
    }
    return applied;
  }
  /** Makes this replica the leader, by a write with this handle. */
  takeOver(handle: number): void {
    this.ask(handle, write);
    this.acceptorsHaveNothing();
    this.peerAnswers({ type: "not-leader", leader: null });
    this.now += 1000;
    this.step({ type: "wake" });
    this.acceptorsPromise();
    this.acceptorsVote();
  }
  get answered(): readonly number[] {
    return this.replies.map((r) => r.handle);
  }
  /** The reply to a client request. @throws {Error} if there are several. */
  answer(handle: number): ClientReply | null {
    const found = this.replies.filter((reply) => reply.handle === handle);
    if (found.length > 1) throw new Error(`${handle} was answered ${found.length} times`);
    return (found[0]?.body as ClientReply | undefined) ?? null;
  }
}
