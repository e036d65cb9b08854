/**
 * Sends bursts of simultaneous reads to one gateway. The gateway then answers some from its entry cache (SPEC R5), and
 * sends others in one call. Further reads share a message with a write that changes nothing.
 */
import { logTime, requestId } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import { userKey } from "../../../src/store/shared/key-space.ts";
import type { Cluster } from "../cluster.ts";
import type { Operation } from "../history.ts";
import { keyNames } from "./key-clients.ts";

const visits = 6;
const readers = 5;

export class Crowds {
  /** Separate from the other clients' history: each concurrent read doubles the search time for the whole store. */
  readonly history: Operation[] = [];
  readonly #cluster: Cluster;
  #running = true;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  start(): void {
    this.#later(0);
  }

  stop(): void {
    this.#running = false;
  }

  #later(context: number): void {
    const { world } = this.#cluster;
    // Pause after a few bursts. The store is only idle while few clients write.
    world.after(context % visits === 0 ? world.between(500, 2_500) : world.between(1, 60), () => {
      if (!this.#running) return;
      const region = world.pick(this.#cluster.regions);
      for (let reader = 0; reader < readers; reader += 1) this.#read(`reader${context}.${reader}`, region);
      this.#read(`reader${context}.${readers}`, world.pick(this.#cluster.regions), true);
      this.#later(context + 1);
    });
  }

  #read(client: string, region: string, withWrite = false): void {
    const { world } = this.#cluster;
    const key = world.pick(keyNames);
    const consistency: Consistency =
      withWrite || world.chance(0.7) ? { type: "linearizable" } : { type: "local", maxAgeMs: null };
    const operation: Operation = {
      client,
      asked: { type: "get", key },
      consistency,
      id: null,
      calledAt: world.now,
      returnedAt: null,
      reply: null,
      notApplied: false,
      hasty: false,
      abandoned: false,
    };
    this.history.push(operation);
    const request = { type: "read", consistency, query: { type: "get", key: userKey(utf8(key)) } } as const;
    const gateway = this.#cluster.gateway(region);
    const write = {
      type: "write",
      id: requestId(client),
      deadline: logTime(gateway.deadline(limits.store.commandLifeMs)),
      operation: { type: "delete", key: userKey(utf8("absent")), condition: { type: "always" } },
    } as const;
    gateway.ask(withWrite ? { type: "batch", requests: [write, request] } : request, (received) => {
      operation.returnedAt = world.now;
      if (received?.type !== "answer") return;
      const reply = received.answer.type === "batch" ? received.answer.replies[1] : received.answer;
      if (reply?.type === "result") operation.reply = reply;
    });
  }
}
