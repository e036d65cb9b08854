/**
 * A client that sends random operations on keys and records them. A client that is bound to a region uses only that
 * region and mostly writes. Its waits measure the region's availability.
 */
import { integerBetween, randomIdentity, type Random } from "../../../../src/support/random.ts";
import type { Condition } from "../../../support/linearizability/key-value-calls.ts";
import type { ReadCall, WriteOutcome } from "../recording.ts";
import { claimed } from "../mutants.ts";
import { Choice } from "./choice.ts";
import { readGroup, readKey, type Level } from "./reading.ts";
import { keepGoing, type ClientContext } from "./context.ts";
import { carryOut, repeat, type Write, type Written } from "./writing.ts";

/** The mix of operations, in percent. */
const everywhere = { put: 26, retried: 12, abandoned: 4, remove: 7, linearizable: 24, session: 10, local: 10, list: 7 };
const bound = { put: 80, retried: 0, abandoned: 0, remove: 5, linearizable: 15, session: 0, local: 0, list: 0 };
type Action = keyof typeof everywhere;

/** The share of linearizable reads that a local read of the same replica follows, whose age is then small. */
const doubleShare = 0.25;

/** The share of answered writes that are sent again. */
const repeatShare = 0.2;
/** The share of retried writes whose first attempt is abandoned, so that it overlaps with the second. */
const shortTimeoutShare = 0.4;
const longestStayMs = 25;

export class KeyClient {
  readonly #name: string;
  readonly #random: Random;
  readonly #around: ClientContext;
  readonly #weights: Readonly<Record<Action, number>>;
  readonly #choice: Choice;
  /** The last mod revision that this client saw, by key. */
  readonly #seen = new Map<string, number>();
  /** The highest revision that this client has seen. Its session reads require it. */
  #last = 0;
  #written = 0;

  constructor(name: string, random: Random, around: ClientContext, region: string | null = null) {
    this.#name = name;
    this.#random = random;
    this.#around = around;
    this.#weights = region === null ? everywhere : bound;
    this.#choice = new Choice(random, region === null ? [...around.gateways.keys()] : [region]);
  }

  async run(): Promise<void> {
    await keepGoing(this.#around, this.#random, async () => this.#act(this.#draw()));
  }

  #draw(): Action {
    let left = this.#random.next() * Object.values(this.#weights).reduce((sum, weight) => sum + weight, 0);
    for (const [action, weight] of Object.entries(this.#weights)) {
      left -= weight;
      if (left < 0) return action as Action;
    }
    return "put";
  }

  async #act(action: Action): Promise<void> {
    switch (action) {
      case "put":
        return this.#put({});
      case "retried":
        return this.#put({
          idempotencyKey: randomIdentity(this.#random),
          ...(this.#random.next() < shortTimeoutShare ? this.#impatience() : {}),
        });
      case "abandoned":
        return this.#put(this.#impatience());
      case "remove":
        return this.#remove();
      case "list":
        return this.#list();
      case "linearizable":
        return this.#get({ consistency: "linearizable", atLeast: null });
      case "session":
        return this.#get({ consistency: "session", atLeast: this.#last });
      case "local":
        return this.#get({ consistency: "local", atLeast: null });
    }
  }

  async #put({
    idempotencyKey = null,
    walksAwayAfterMs,
  }: {
    idempotencyKey?: string | null;
    walksAwayAfterMs?: number;
  }) {
    const { key } = this.#around.keys.draw(this.#random);
    this.#written += 1;
    const value = `${this.#name}:${this.#written}`;
    const condition = this.#condition(key);
    const write: Write = { operation: "put", key, value, condition, idempotencyKey, walksAwayAfterMs };
    const how = idempotencyKey === null ? "" : ", Idempotency-Key";
    const abandoned = walksAwayAfterMs !== undefined && idempotencyKey === null;
    const what = !abandoned ? `PUT ${names[condition.type]}${how}` : "PUT abandoned";
    const written = await this.#carryOut(write, what);
    const { told } = written;
    if (idempotencyKey === null || this.#random.next() >= repeatShare) return;
    if (told.type !== "acknowledged" && told.type !== "refused") return;
    const again = await repeat({ ...this.#around, choice: this.#choice }, write);
    this.#around.recording.repeats.push({ client: this.#name, key, first: told, again });
    this.#around.recording.count("PUT answered before, sent again", again.type);
  }

  #impatience(): { readonly walksAwayAfterMs: number } {
    return { walksAwayAfterMs: integerBetween(this.#random, 0, longestStayMs) };
  }

  async #remove(): Promise<void> {
    const { key } = this.#around.keys.draw(this.#random);
    const condition = this.#random.next() < 0.5 ? this.#unchanged(key) : null;
    const write: Write = {
      operation: "delete",
      key,
      value: null,
      condition: condition ?? { type: "always" },
      idempotencyKey: null,
    };
    await this.#carryOut(write, condition === null ? "DELETE" : "DELETE If-Match");
  }

  async #carryOut(write: Write, what: string): Promise<Written> {
    const { recording, keys, mutant } = this.#around;
    const written = await carryOut({ ...this.#around, choice: this.#choice }, write);
    const told = mutant === "lost-acknowledgement" ? claimed(written.told, this.#last) : written.told;
    const { operation, key, value, condition } = write;
    recording.writes.push({ ...written, client: this.#name, operation, key, value, condition, told });
    recording.count(what, told.type);
    if (written.told.type === "unknown") keys.doubt(key);
    this.#learn(key, written.told);
    return written;
  }

  async #get(level: Level): Promise<void> {
    const { key } = this.#around.keys.draw(this.#random);
    const mistaken = this.#around.mutant === "stale-reads" && level.consistency === "linearizable";
    const sent: Level = mistaken ? { consistency: "local", atLeast: null } : level;
    const call = await readKey({ ...this.#around, choice: this.#choice }, this.#name, key, sent);
    this.#keep(`GET ${level.consistency}`, call === null ? null : { ...call, ...level });
    if (call !== null && level.consistency === "linearizable" && this.#random.next() < doubleShare) {
      const there = new Choice(this.#random, [call.servedBy]);
      const local = { consistency: "local", atLeast: null } as const;
      this.#keep("GET local", await readKey({ ...this.#around, choice: there }, this.#name, key, local));
    }
  }

  async #list(): Promise<void> {
    const { group } = this.#around.keys.draw(this.#random);
    const level = { consistency: "linearizable", atLeast: null } as const;
    this.#keep("GET prefix", await readGroup({ ...this.#around, choice: this.#choice }, this.#name, group, level));
  }

  #keep(what: string, call: ReadCall | null): void {
    const { recording } = this.#around;
    recording.count(what, call === null ? "no answer" : "answered");
    if (call === null) return;
    recording.reads.push(call);
    this.#last = Math.max(this.#last, call.revision);
    for (const { key, found } of call.shown) {
      if (found === null) this.#seen.delete(key);
      else this.#seen.set(key, found.modRevision);
    }
  }

  #condition(key: string): Condition {
    const draw = this.#random.next();
    if (draw < 0.35) return this.#unchanged(key) ?? { type: "absent" };
    if (draw < 0.45) return { type: "absent" };
    if (draw < 0.5) return { type: "present" };
    return { type: "always" };
  }

  #unchanged(key: string): Condition | null {
    const modRevision = this.#seen.get(key);
    return modRevision === undefined ? null : { type: "unchanged-since", modRevision };
  }

  #learn(key: string, told: WriteOutcome): void {
    if (told.type === "refused" && told.modRevision !== null) this.#seen.set(key, told.modRevision);
    if (told.type !== "acknowledged") return;
    this.#last = Math.max(this.#last, told.revision);
    this.#seen.set(key, told.revision);
  }
}

const names = {
  always: "always",
  "unchanged-since": "If-Match",
  present: "If-Match *",
  absent: "If-None-Match *",
} as const;
