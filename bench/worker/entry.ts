/**
 * The production Worker with routes below `/bench`, which act on the objects of this region's process. They let a replica
 * hang while its gateway works, evict objects, and count what replicas receive.
 */
import type { Bindings } from "../../workers/bindings.ts";
import worker, { Acceptor as PlainAcceptor, Replica as PlainReplica } from "../../workers/gateway.ts";

export { Checker, Clock, Door } from "../../workers/gateway.ts";

const pollMs = 50;
let hanging: "no" | "asked" | "yes" = "no";
let receivedBytes = 0;

export class Acceptor extends PlainAcceptor {
  evict(): void {
    this.ctx.abort();
  }
}

export class Replica extends PlainReplica {
  override fromClient(...call: Parameters<PlainReplica["fromClient"]>): Promise<string> {
    receivedBytes += call[1].length;
    return super.fromClient(...call);
  }

  /** Holds back all calls, replies and timers until `/bench/resume`. The runtime restarts the object after 30 s. */
  async hang(): Promise<void> {
    await this.ctx.blockConcurrencyWhile(async () => {
      hanging = "yes";
      while (hanging === "yes") await scheduler.wait(pollMs);
    });
  }

  evict(): void {
    this.ctx.abort();
  }
}

async function control({ pathname, search }: URL, env: Bindings, execution: ExecutionContext): Promise<Response> {
  const [acceptor, replica] = [env.ACCEPTOR, env.REPLICA].map(
    (objects) => objects.getByName(`${search.slice(1)}/${env.SYNOD_HOME}`) as unknown as Replica,
  ) as [Acceptor, Replica];
  if (pathname === "/bench/hang") {
    hanging = "asked";
    execution.waitUntil(replica.hang());
    while (hanging === "asked") await scheduler.wait(1);
  }
  if (pathname === "/bench/resume") hanging = "no";
  // These calls fail, because they end their objects.
  if (pathname === "/bench/evict") await Promise.allSettled([acceptor, replica].map(async (one) => one.evict()));
  return Response.json({ receivedBytes });
}

export default {
  fetch: (request: Request, env: Bindings, execution: ExecutionContext): Promise<Response> | Response =>
    /^http:\/\/[^/]+\/bench\//.test(request.url)
      ? control(new URL(request.url), env, execution)
      : worker.fetch(request, env, execution),
};
