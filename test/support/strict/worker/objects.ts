/** The Durable Objects of the strict mode. Each holds one of Synod's objects, and passes every event on to it. */
import { DurableObject } from "cloudflare:workers";
import { checkRowSize } from "../../platform-limits.ts";
import { StrictAlarm } from "./alarms.ts";
import { thaw } from "./clock.ts";
import { limitedExports } from "./handlers.ts";
import { Host } from "./host.ts";
import { bindingOf, isolateOf, type ClassName, type Env, type Kind, type SynodObject } from "./isolates.ts";
import { applies, selected, sleep, state } from "./state.ts";
import { depthHeader, identities, type WrapperStub } from "./stubs.ts";

/** The objects that have run Synod's code since their last eviction, by id. */
const started = new Map<string, { readonly kind: Kind; readonly host: Host }>();

class Wrapper extends DurableObject<Env> {
  readonly #className: ClassName;
  readonly #host: Host;
  readonly #alarm: StrictAlarm;
  #inner: SynodObject | null = null;

  constructor(ctx: DurableObjectState, env: Env, className: ClassName) {
    super(ctx, env);
    const identity = identities.get(ctx.id.toString());
    if (identity === undefined) throw new Error("the strict mode does not open existing data");
    this.#className = className;
    this.#host = new Host(identity);
    this.#alarm = new StrictAlarm(this.#host, ctx);
    Object.defineProperty(ctx, "exports", { value: limitedExports });
    const abort = ctx.abort.bind(ctx);
    ctx.abort = (reason) => {
      thaw();
      abort(reason);
    };
    // The local runtime accepts larger rows than the platform.
    const { sql } = ctx.storage;
    const exec = sql.exec.bind(sql);
    sql.exec = (statement, ...bindings: unknown[]) => {
      checkRowSize(bindings);
      return exec(statement, ...bindings);
    };
  }

  async invoke(depth: number, method: string, args: readonly unknown[]): Promise<unknown> {
    const delayMs = selected(state.switches.delayMs, this.#host.identity) ?? 0;
    if (delayMs > 0) await sleep(delayMs);
    return this.#deliver(depth, method, args);
  }

  async #deliver(depth: number, method: string, args: readonly unknown[]): Promise<unknown> {
    const host = this.#host;
    await host.running();
    host.invoked(depth);
    return host.run(() => {
      const inner = (this.#inner ??= this.#start());
      const handler = inner[method];
      if (handler === undefined) throw new TypeError(`The RPC receiver does not implement the method "${method}".`);
      return handler.apply(inner, [...args]);
    });
  }

  #start(): SynodObject {
    const { exports, env } = isolateOf(this.#host.identity, this.env);
    started.set(this.ctx.id.toString(), { kind: this.#className.toLowerCase() as Kind, host: this.#host });
    return new exports[this.#className](this.ctx, env);
  }

  evict(): void {
    this.ctx.abort("evicted by the strict mode");
  }

  /** Sets the runtime's alarm again, after a change of the clock. Runs none of Synod's code. */
  async moveAlarm(): Promise<void> {
    const at = await this.ctx.storage.getAlarm();
    if (at !== null) await this.ctx.storage.setAlarm(at);
  }

  override async fetch(request: Request): Promise<Response> {
    return (await this.invoke(Number(request.headers.get(depthHeader)), "fetch", [request])) as Response;
  }

  override async alarm(info?: AlarmInvocationInfo): Promise<void> {
    return this.#alarm.ring(info?.scheduledTime ?? 0, async (asked) => this.#deliver(1, "alarm", [asked]));
  }

  override async webSocketMessage(...args: readonly unknown[]): Promise<void> {
    await this.#deliver(1, "webSocketMessage", args);
  }

  override async webSocketClose(...args: readonly unknown[]): Promise<void> {
    await this.#deliver(1, "webSocketClose", args);
  }

  override async webSocketError(...args: readonly unknown[]): Promise<void> {
    await this.#deliver(1, "webSocketError", args);
  }
}

export const wrapperOf = (className: ClassName): new (ctx: DurableObjectState, env: Env) => DurableObject<Env> =>
  class extends Wrapper {
    constructor(ctx: DurableObjectState, env: Env) {
      super(ctx, env, className);
    }
  };

export function stick(selector: string): void {
  for (const { host } of started.values()) host.isStuck ||= applies(selector, host.identity);
}

export function stopTimers(selector: string): void {
  for (const { host } of started.values()) host.clock.hasStopped ||= applies(selector, host.identity);
}

export async function moveAlarms(env: Env): Promise<void> {
  for (const [id, { kind }] of identities) {
    const namespace = env[bindingOf[kind === "standby" ? "checker" : (kind as Kind)]];
    await (namespace.get(namespace.idFromString(id)) as unknown as WrapperStub).moveAlarm();
  }
}

/** Restarts the selected objects, or a random one of them. Their calls in progress fail. */
export async function evict(env: Env, selector: string, howMany: "all" | "one"): Promise<void> {
  const found = [...started].filter(([, { host }]) => applies(selector, host.identity));
  const chosen = howMany === "all" ? found : found.splice(Math.floor(Math.random() * found.length), 1);
  for (const [id, { kind }] of chosen) {
    started.delete(id);
    const namespace = env[bindingOf[kind]];
    const stub = namespace.get(namespace.idFromString(id), { retry: { maxRetries: 0 } }) as unknown as WrapperStub;
    // The call fails with the object.
    await stub.evict().catch(() => undefined);
    state.report.evictions += 1;
  }
}
