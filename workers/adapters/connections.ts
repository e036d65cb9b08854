/**
 * Connections between objects of different processes, in a self-hosted cluster. A call through the other process's
 * entrypoint costs one more request there, so objects that send many messages keep a direct connection open. As with
 * any call, a response leaves only when the writes before it are durable (D1). A broken connection is replaced at the
 * next call, and no message is sent again. An idle connection is closed, because it keeps both objects in memory.
 *
 * A deployment on Cloudflare does not use this code. Gateways, and a leader's calls of its own acceptor, get no
 * connection, because that would be no faster.
 */
import { RpcTarget } from "cloudflare:workers";
import { limits } from "../../src/support/limits.ts";
import type { PeerProcess } from "./crowded-calls.ts";
import { objectName, type ObjectAddress, type OnAlive, type Port } from "./port.ts";

type Handler = (message: string) => string | Promise<string>;

/** The called object's end of a connection. Older processes call these methods, so their names must stay. */
export class Connection extends RpcTarget {
  readonly #handler: Handler;
  readonly #end = Promise.withResolvers<void>();

  constructor(onMessage: Handler) {
    super();
    this.#handler = onMessage;
  }

  say(message: string): string | Promise<string> {
    return this.#handler(message);
  }

  /** Resolves when the connection is closed, and rejects when it breaks. */
  async ended(): Promise<void> {
    return this.#end.promise;
  }

  giveUp(): void {
    this.#end.resolve();
  }
}

export interface PeerEntrypoint extends PeerProcess {
  call(secret: string, port: Port, address: ObjectAddress, message: string, onAlive?: OnAlive): Promise<string>;
  /** The connection can be used without awaiting it: the runtime sends its calls right after the call of `open`. */
  open(secret: string, port: Port, address: ObjectAddress): OpenConnection;
}

interface OpenConnection extends PromiseLike<unknown>, Disposable {
  say(message: string): Promise<string>;
  ended(): Promise<void>;
  giveUp(): Promise<void>;
}

interface KeptConnection {
  readonly connection: OpenConnection;
  usedAt: number;
}

/** The connections that one object has opened. The runtime does not allow other objects to use them. */
export class Connections {
  readonly #secret: string;
  readonly #open = new Map<string, KeptConnection>();
  #isTimerSet = false;

  constructor(secret: string) {
    this.#secret = secret;
  }

  /** @throws the runtime's error when the object cannot be reached, or when it ends during the call. */
  async call(entrypoint: PeerEntrypoint, port: Port, address: ObjectAddress, message: string): Promise<string> {
    const name = `${port}/${objectName(address)}`;
    const kept = this.#open.get(name) ?? this.#add(name, entrypoint.open(this.#secret, port, address));
    kept.usedAt = Date.now();
    return kept.connection.say(message);
  }

  #add(name: string, connection: OpenConnection): KeptConnection {
    const kept = { connection, usedAt: Date.now() };
    this.#open.set(name, kept);
    const forget = (): void => {
      if (this.#open.get(name) === kept) this.#open.delete(name);
    };
    const broke = (): void => {
      forget();
      connection[Symbol.dispose]();
    };
    connection.ended().then(forget, broke);
    this.#closeIdle();
    return kept;
  }

  /** Closes idle connections. Repeats on a timer while any connection is open. */
  #closeIdle(): void {
    if (this.#isTimerSet || this.#open.size === 0) return;
    this.#isTimerSet = true;
    setTimeout(() => {
      this.#isTimerSet = false;
      const now = Date.now();
      for (const [name, { connection, usedAt }] of this.#open) {
        if (now - usedAt < limits.log.lineIdleMs) continue;
        this.#open.delete(name);
        const dispose = (): void => connection[Symbol.dispose]();
        connection.giveUp().then(dispose, dispose);
      }
      this.#closeIdle();
    }, limits.log.lineIdleMs);
  }
}
