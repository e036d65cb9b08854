/**
 * Programs in three regions use the real library with its default settings and an API token, while the platform is slow.
 * Each region makes every kind of call again and again, and holds a lock, a leadership, a job and a registration.
 * The caller must use `digestAtOnce`.
 */
import type { Synod } from "../../../src/client/index.ts";
import { three, usualCommitMs } from "../gray/deployment.ts";
import { startProgram } from "../gray/library.ts";
import { QuietApp } from "../gray/quiet-app.ts";
import { useVirtualGlobals } from "../library/globals.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";

/** How long new calls begin. The fault lasts until the last of them has ended. */
const callingMs = 60_000;
/** The mean pause between two calls of one kind in one region. */
const pauseMs = 12_000;

const rules = [
  ...["keys", "decisions", "services", "locks"].map((on) => ({ ns: "default", on, may: ["read", "write"] })),
  { ns: "default", on: "jobs", may: ["add", "work"] },
];
const endpoint = { address: "127.0.0.1", port: 8080 };

/** Each call gets an id of its own. */
const calls = {
  put: async (synod, id) => synod.put(id, "v"),
  get: async (synod, id) => synod.get(id),
  proposal: async (synod, id) => synod.decide(id, "v"),
  lookup: async (synod) => synod.service("web").instances(),
  registration: async (synod, id) => (await synod.register("brief", { instance: id, ...endpoint })).release(),
  lock: async (synod, id) => (await synod.lock(id)).release(),
} satisfies Record<string, (synod: Synod, id: string) => Promise<unknown>>;

export type CallKind = keyof typeof calls;

const onAbort = ({ signal }: { readonly signal: AbortSignal }, lose: () => void): void =>
  signal.addEventListener("abort", lose);

/** Each function resolves when it holds its thing. It calls `lose` if the library reports the loss. */
const holdings = {
  lock: async (synod, id, lose) => onAbort(await synod.lock(id), lose),
  leadership: async (synod, id, lose) => onAbort(await synod.stand(id, { value: "v" }), lose),
  async job(synod, id, lose) {
    await synod.enqueue(id, 1);
    const options = { sigterm: false, onError: () => undefined, onFailure: () => undefined };
    const attempt = await new Promise<{ readonly signal: AbortSignal }>((resolve) => {
      synod.work(id, options, async ({ signal }) => new Promise(() => resolve({ signal })));
    });
    onAbort(attempt, lose);
  },
  async registration(synod, id, lose) {
    const onState = (state: string): void => (state === "lost" ? lose() : undefined);
    await synod.register("web", { instance: id, ...endpoint, onState });
  },
} satisfies Record<string, (synod: Synod, id: string, lose: () => void) => Promise<void>>;

export const holderCount = three.length * Object.keys(holdings).length;

export interface CallRecord {
  readonly kind: CallKind;
  readonly tookMs: number;
  /** Null if the call has succeeded. */
  readonly error: string | null;
}

export interface Observations {
  readonly calls: readonly CallRecord[];
  /** The holders that have lost their thing, such as `lock-enam`. */
  readonly losers: readonly string[];
}

export interface Conditions {
  readonly seed?: number;
  /** Each request reaches a gateway that remembers nothing. */
  readonly hasNewGateways?: boolean;
}

const sleep = async (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));

/** A gateway that passes each request on to a new one. */
function alwaysNewGateway(app: QuietApp, region: string): GatewayNode {
  const gateway = app.newGateway(region);
  gateway.fetch = (...request) => app.newGateway(region).fetch(...request);
  return gateway;
}

class Programs {
  readonly calls: CallRecord[] = [];
  readonly holders = new Set<string>();
  readonly losers = new Set<string>();
  runningCallers = 0;
  readonly #app: QuietApp;
  readonly #hasNewGateways: boolean;
  #started = 0;

  constructor(app: QuietApp, hasNewGateways: boolean) {
    this.#app = app;
    this.#hasNewGateways = hasNewGateways;
  }

  startHolders(region: string): void {
    for (const [kind, take] of Object.entries(holdings)) {
      const id = `${kind}-${region}`;
      this.#start(region, async (synod) => {
        await sleep(this.#app.world.between(0, 5_000));
        await take(synod, id, () => this.losers.add(id));
        this.holders.add(id);
      });
    }
  }

  startCallers(region: string): void {
    const { world } = this.#app;
    const until = world.now + callingMs;

    for (const kind of Object.keys(calls) as CallKind[]) {
      this.runningCallers += 1;
      this.#start(region, async (synod) => {
        await sleep(world.between(0, pauseMs));
        while (world.now < until) {
          await this.#call(synod, kind, `${kind}-${region}-${world.now}`);
          await sleep(Math.min(world.between(0.5, 1.5) * pauseMs, until - world.now));
        }
        this.runningCallers -= 1;
      });
    }
  }

  async #call(synod: Synod, kind: CallKind, id: string): Promise<void> {
    const { world } = this.#app;
    const startedAt = world.now;
    const error = await calls[kind](synod, id).then(() => null, String);
    this.calls.push({ kind, tookMs: world.now - startedAt, error });
  }

  #start(region: string, main: (synod: Synod) => Promise<void>): void {
    const app = this.#app;
    const gateway = this.#hasNewGateways ? alwaysNewGateway(app, region) : app.cluster.gateway(region);

    this.#started += 1;
    startProgram(app, region, main, { gateway, seed: this.#started, token: app.token.secret });
  }
}

/** Starts the holders on a healthy platform, and then the fault and the calls. */
export async function observe(
  beginFault: (app: QuietApp) => void,
  { seed = 1, hasNewGateways = false }: Conditions = {},
): Promise<Observations> {
  const app = await QuietApp.deployed(seed, "atlantic", usualCommitMs);
  const { world } = app;
  const restoreGlobals = useVirtualGlobals((error) => world.fail(error));
  try {
    app.token = await app.finish(async () => app.send("enam", "POST /tokens", { name: "all", rules }));
    const programs = new Programs(app, hasNewGateways);
    for (const region of three) programs.startHolders(region);
    await world.run(8_000);
    if (programs.holders.size < holderCount) throw new Error("some holders have not got their thing");

    beginFault(app);
    for (const region of three) programs.startCallers(region);
    while (programs.runningCallers > 0) await world.run(1_000);

    return { calls: programs.calls, losers: [...programs.losers] };
  } finally {
    restoreGlobals();
  }
}
