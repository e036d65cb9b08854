/** The clients of a load (`load.ts`). Each makes one call, and they differ in how they repeat it. */
import { SynodError, type Synod } from "../../../src/client/index.ts";
import { startProgram } from "../gray/library.ts";
import { home, type Call, type QuietApp } from "../gray/quiet-app.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";

/** What a client knows at the end of its call. A failed read counts as `not-applied`. */
export type Ending = "succeeded" | "not-applied" | "unknown";

interface Operation {
  readonly overHttp: (id: string) => Call;
  readonly inLibrary: (synod: Synod, id: string) => Promise<unknown>;
}

/** A write stores its own id as its value. */
export const operations = {
  proposals: {
    overHttp: (id) => ({ method: "PUT", path: `/decisions/${id}`, body: id, headers: { "idempotency-key": id } }),
    inLibrary: async (synod, id) => synod.decide(id, id),
  },
  puts: {
    overHttp: (id) => ({ method: "PUT", path: `/kv/${id}`, body: id, headers: { "idempotency-key": id } }),
    inLibrary: async (synod, id) => synod.put(id, id),
  },
  lookups: {
    overHttp: () => ({ method: "GET", path: "/services/web" }),
    inLibrary: async (synod) => synod.service("web").instances(),
  },
  "reads of decisions": {
    overHttp: (id) => ({ method: "GET", path: `/decisions/${id}` }),
    inLibrary: async (synod, id) => synod.decision(id),
  },
} as const satisfies Record<string, Operation>;

export type Kind = keyof typeof operations;

interface Task {
  readonly kind: Kind;
  readonly id: string;
  readonly hasToken: boolean;
  /** Chooses the gateway of one request. */
  readonly gateway: () => GatewayNode;
  readonly seed: number;
}

/** As the library's default timeout. */
const retriesForMs = 15_000;
const retryPauseMs = 1_000;

async function requestOnce(app: QuietApp, { kind, id, hasToken, gateway }: Task): Promise<Ending> {
  const { status, text } = await app.ask({ ...operations[kind].overHttp(id), isLocal: !hasToken }, gateway());
  const isUndecided = kind === "reads of decisions" && status === 404;
  if (status < 300 || isUndecided) return "succeeded";
  if (status !== 503) throw new Error(`a call under load got the status ${status}: ${text}`);

  const { outcome } = JSON.parse(text) as { readonly outcome?: string };
  return outcome === "unknown" ? "unknown" : "not-applied";
}

async function retryEachSecond(app: QuietApp, task: Task): Promise<Ending> {
  const lastAt = app.world.now + retriesForMs;
  let isInDoubt = false;
  for (;;) {
    const ending = await requestOnce(app, task);
    if (ending === "succeeded") return ending;
    isInDoubt ||= ending === "unknown";
    if (app.world.now + retryPauseMs > lastAt) return isInDoubt ? "unknown" : "not-applied";
    await app.driver.pause(retryPauseMs);
  }
}

function endingOf(error: unknown): Ending {
  if (!SynodError.is(error) || !error.retryable) throw error;
  return error.outcome === "unknown" ? "unknown" : "not-applied";
}

/** Each call is a program of its own, as in a Worker. */
async function callLibrary(app: QuietApp, { kind, id, hasToken, gateway, seed }: Task): Promise<Ending> {
  const { promise, resolve } = Promise.withResolvers<Ending>();
  const main = async (synod: Synod): Promise<void> => {
    resolve(await operations[kind].inLibrary(synod, id).then((): Ending => "succeeded", endingOf));
  };
  startProgram(app, home, main, { gateway, seed, token: hasToken ? app.token.secret : undefined });
  return promise;
}

export const clients = { "no retries": requestOnce, "fixed retries": retryEachSecond, library: callLibrary } as const;

export type Client = keyof typeof clients;
