/** A Durable Object's part in the deletion of its namespace: it closes, and then runs as a `Tombstone` (SPEC F12). */
import { DurableObject } from "cloudflare:workers";
import type { SetObjects } from "../../../src/paxos/membership.ts";
import { deletedMessage, type DeletionReply, type ObjectAddress, type ObjectKind } from "../../adapters/port.ts";
import { sqlOf } from "../../adapters/sql.ts";
import { TombstoneStorage } from "./tombstone-storage.ts";
import type { Bindings } from "../../bindings.ts";
import { showToTests } from "./observed.ts";

const bindings = { acceptor: "ACCEPTOR", replica: "REPLICA", checker: "CHECKER" } as const;

const storageOf = ({ storage }: DurableObjectState, kind: ObjectKind): TombstoneStorage =>
  new TombstoneStorage(
    {
      sql: sqlOf(storage.sql),
      transaction: (work) => storage.transactionSync(work),
      deleteAll: () => storage.deleteAll(),
    },
    kind,
  );

/** What the constructor of a closed object returns instead of that object, so that none of its code runs. */
export function tombstoneOf(ctx: DurableObjectState, env: Bindings, kind: ObjectKind): object | null {
  const stored = storageOf(ctx, kind).read();
  return stored === null ? null : new Tombstone(ctx, env, kind, stored);
}

/** A step at an object that is not closed. `close` never returns: the restart ends all timers, calls and deliveries. */
export async function deletionStep(
  ctx: DurableObjectState,
  kind: ObjectKind,
  step: string,
  knownSets: () => readonly SetObjects[] = () => [],
): Promise<string> {
  const storage = storageOf(ctx, kind);
  if (step === "close") {
    await ctx.blockConcurrencyWhile(async () => {
      storage.close(knownSets());
      for (const socket of ctx.getWebSockets()) socket.close(1012, deletedMessage);
      await ctx.storage.deleteAlarm();
      await ctx.storage.sync();
      ctx.abort(deletedMessage);
    });
  }
  return JSON.stringify(storage.probe(knownSets()));
}

class Tombstone extends DurableObject<Bindings> {
  readonly #storage: TombstoneStorage;
  #stored: DeletionReply;

  constructor(ctx: DurableObjectState, env: Bindings, kind: ObjectKind, stored: DeletionReply) {
    super(ctx, env);
    showToTests({ object: this, ctx, objects: env[bindings[kind]] });
    this.#storage = storageOf(ctx, kind);
    this.#stored = stored;
  }

  async deletion(_address: ObjectAddress, step: string): Promise<string> {
    if (step === "erase") {
      // An error in here restarts the object, so it never reports a tombstone that is not stored.
      await this.ctx.blockConcurrencyWhile(async () => {
        this.#stored = await this.#storage.erase(this.#stored);
      });
    }
    return JSON.stringify(this.#stored);
  }

  // The platform may still deliver these events. It would repeat an alarm that fails.
  override async alarm(): Promise<void> {}
  override webSocketMessage(): void {}
  override webSocketClose(): void {}
  override webSocketError(): void {}
}

function refuse(): never {
  throw new Error(deletedMessage);
}

// These are all other methods of the three kinds of objects. RPC reaches only the methods of a prototype.
for (const name of ["receive", "status", "line", "fromClient", "fromPeer", "place", "plans", "arm", "start", "fetch"])
  Object.assign(Tombstone.prototype, { [name]: refuse });
