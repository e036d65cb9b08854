/** The Worker of the strict mode: passes requests to Synod's gateway, and answers those of the launcher itself. */
import { controlPath, documented, invocationsLeftHeader, type Switches } from "../switches.ts";
import { replaceClockAndTimers } from "./globals.ts";
import { limitedExports } from "./handlers.ts";
import { Host } from "./host.ts";
import { isolateOf, isolates, type Env } from "./isolates.ts";
import { limitedFetch } from "./network.ts";
import { evict, moveAlarms, stick, stopTimers, wrapperOf } from "./objects.ts";
import { state } from "./state.ts";

replaceClockAndTimers();
globalThis.fetch = limitedFetch as typeof fetch;

export { Jobs } from "./handlers.ts";
export const Acceptor = wrapperOf("Acceptor");
export const Replica = wrapperOf("Replica");
export const Clock = wrapperOf("Clock");
export const Checker = wrapperOf("Checker");

export default {
  async fetch(request: Request, env: Env, execution: ExecutionContext): Promise<Response> {
    const { pathname } = new URL(request.url);
    if (!pathname.startsWith(controlPath)) return serve(request, env, execution);
    await control(pathname.slice(controlPath.length), await request.json(), env);
    return Response.json(state.report);
  },
};

async function control(action: string, argument: unknown, env: Env): Promise<void> {
  if (action === "evict" || action === "evict-one")
    await evict(env, String(argument), action === "evict" ? "all" : "one");
  if (action === "stick") stick(String(argument));
  if (action === "stop-timers") stopTimers(String(argument));
  if (action === "move-alarms") await moveAlarms(env);
  if (action !== "set") return;
  const changed = argument as Partial<Switches>;
  state.switches = { ...state.switches, ...changed };
  if (changed.dataCentres === undefined) return;
  // An isolate never moves, so Synod asks for its data centre only once.
  isolates.clear();
  await evict(env, "*", "all");
}

async function serve(request: Request, env: Env, execution: ExecutionContext): Promise<Response> {
  const host = new Host({
    kind: "gateway",
    region: request.headers.get("strict-region") ?? env.SYNOD_HOME,
    namespace: "",
  });
  const isolate = isolateOf(host.identity, env);
  const waitUntil = (work: Promise<unknown>): void => execution.waitUntil(Promise.race([work, host.ended]));
  request.signal.addEventListener("abort", () => host.responded());
  const depth = 1 + documented.callDepth - Number(request.headers.get(invocationsLeftHeader) ?? documented.callDepth);
  if (depth > (state.switches.callDepth ?? Infinity)) {
    state.report.refused.push("callDepth: a Worker");
    return new Response("error code: 1019", { status: 503 });
  }
  host.invoked(depth);
  const response = await host.run(async () =>
    isolate.exports.default.fetch(request, isolate.env, { waitUntil, exports: limitedExports }),
  );
  // The request of a WebSocket lasts as long as the socket.
  if (response.webSocket !== null) return response;
  if (response.body !== null)
    return new Response(observed(host, response.body as ReadableStream<Uint8Array>), response);
  host.responded();
  return response;
}

/** The same bytes. Tells the host when they end, also with an abort. */
function observed(host: Host, body: ReadableStream<Uint8Array>): ReadableStream<Uint8Array> {
  const reader = body.getReader();
  const source: UnderlyingSource<Uint8Array> = {
    async pull(controller) {
      const { done, value } = await host
        .run(async () => reader.read())
        .catch((error: unknown) => {
          host.responded();
          throw error;
        });
      if (!done) return controller.enqueue(value);
      host.responded();
      controller.close();
    },
    async cancel(reason) {
      host.responded();
      await host.run(async () => reader.cancel(reason));
    },
  };
  return new ReadableStream(source, { highWaterMark: 0 });
}
