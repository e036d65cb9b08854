/**
 * Carries calls of Durable Objects between the processes of `bench/start`, so that each role runs in an isolate of its own.
 * The measured Worker's bindings lead to the stand-ins of this module, which have the same ids as the real objects.
 */
import { DurableObject, WorkerEntrypoint } from "cloudflare:workers";

type Methods = Readonly<Record<string, (...args: readonly unknown[]) => Promise<unknown>>>;

interface Call {
  /** The binding of the real object's namespace: its class, and the number of the Worker's copy. */
  readonly binding: string;
  readonly id: string;
  readonly method: string;
  readonly args: readonly unknown[];
}

/** Receives a call from another process, and passes it to the real object. */
export class Receiver extends WorkerEntrypoint<Readonly<Record<string, DurableObjectNamespace>>> {
  async pass({ binding, id, method, args }: Call): Promise<unknown> {
    const objects = this.env[binding];
    if (objects === undefined) throw new Error(`the relay has no binding ${binding}`);
    const stub = objects.get(objects.idFromString(id)) as unknown as Methods;
    return stub[method]?.(...args);
  }
}

type Process = "acceptor" | "replica" | "rest";
type Receivers = Readonly<Record<Process, Pick<Receiver, "pass">>> & { readonly COPY: string };

/** The methods of Synod's objects. The first argument of each has the object's region. */
const methods = ["receive", "status", "start", "fromClient", "fromPeer", "place", "plans", "read", "arm"];

/** @param nearProcess runs the objects of this class in the gateway's region. */
function standInFor(className: string, nearProcess: Process): typeof DurableObject<Receivers> {
  class StandIn extends DurableObject<Receivers> {
    static {
      for (const method of methods) {
        async function forward(this: StandIn, ...args: readonly [{ readonly region?: string }]): Promise<unknown> {
          const receiver = this.env[args[0].region === "wnam" ? nearProcess : "rest"];
          return receiver.pass({ binding: `${className}${this.env.COPY}`, id: this.ctx.id.toString(), method, args });
        }
        Object.assign(this.prototype, { [method]: forward });
      }
    }
  }
  return StandIn;
}

export const Acceptor = standInFor("Acceptor", "acceptor");
export const Replica = standInFor("Replica", "replica");
export const Clock = standInFor("Clock", "rest");
export const Checker = standInFor("Checker", "rest");
