/**
 * A deployment as a quiet app finds it: requests have an API token, reach a new gateway, and may find the objects
 * asleep. The app and both leaders are in `home`. The caller must use `digestAtOnce`.
 */
import { systemNamespace } from "../../../src/support/names/system-namespace.ts";
import type { City } from "../../support/cities.ts";
import { withToken, type HttpAnswer } from "../../support/gateway/http.ts";
import { Cluster } from "../cluster.ts";
import { putToSleep } from "../faults/sleep.ts";
import type { GatewayNode } from "../nodes/gateway-node.ts";
import { Deployment, testedCommitMs, type Layout } from "./deployment.ts";

export const home = "enam";
/** After this time, the last alarm that follows a use has rung. */
const restMs = 400_000;

export interface Call {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The call comes from the same Worker through `local`, so it needs no API token. */
  readonly isLocal?: boolean;
}

export const calls = {
  proposal: { method: "PUT", path: "/decisions/new", body: "v" },
  lookup: { method: "GET", path: "/services/web" },
  time: { method: "GET", path: "/time" },
  put: { method: "PUT", path: "/kv/k", body: "v" },
} as const satisfies Record<string, Call>;

/** A `get` as the library sends it. */
export const libraryGet: Call = {
  method: "POST",
  path: "/batch",
  body: '{"operations":[{"get":{"key":"k"}}]}',
  headers: { "content-type": "application/json" },
};

/** The body of a registration that needs no renewal. */
export const readyInstance = {
  address: "127.0.0.1",
  port: 8080,
  checks: [{ kind: "plain", id: "ready", status: "passing" }],
} as const;

export interface TimedAnswer extends HttpAnswer {
  readonly tookMs: number;
}

export class QuietApp extends Deployment {
  readonly system: Cluster;
  /** `home`, or the first region if the deployment lacks that one. */
  readonly #home: string;
  token = { id: "", secret: "" };

  private constructor(seed: number, layout: Layout, commitMs: number) {
    super(layout, seed, commitMs);
    const { regions } = this.cluster;
    this.#home = regions.includes(home) ? home : (regions[0] ?? home);
    const swarm = { ...this.cluster.swarm, namespace: systemNamespace };
    const watchers = { onAcceptorStep: (): void => undefined, onReplicaStep: (): void => undefined };
    this.system = new Cluster(this.world, swarm, {}, watchers, this.cluster);
  }

  /** The namespace has a key and a service, the token has been used, and all objects are awake. */
  static async deployed(seed = 1, layout: Layout = "atlantic", commitMs = testedCommitMs): Promise<QuietApp> {
    const app = new QuietApp(seed, layout, commitMs);
    const rules = ["keys", "decisions", "services", "locks"].map((on) => ({
      ns: "default",
      on,
      may: ["read", "write"],
    }));
    await app.finish(async () => {
      await app.send(app.#home, "PUT /services/web/a", readyInstance);
      app.token = await app.send(app.#home, "POST /tokens", { name: "app", rules });
    });
    if (app.failures > 0) throw new Error("the service or the token was not stored");
    await app.msOf(calls.put);
    await app.world.run(3_000);
    return app;
  }

  /** Lets time pass until `work` has ended. */
  async finish<Result>(work: () => Promise<Result>): Promise<Result> {
    const ended: { readonly result: Result }[] = [];
    this.world.after(0, () => {
      this.world.stir();
      work().then(
        (result) => ended.push({ result }),
        (error: unknown) => this.world.fail(error),
      );
    });
    while (ended[0] === undefined) await this.world.run(10);
    return ended[0].result;
  }

  newGateway(region = this.#home): GatewayNode {
    const gateway = this.cluster.newGateway(region);
    gateway.listsNamespaces = true;
    return gateway;
  }

  newGatewayIn(city: City): GatewayNode {
    const gateway = this.cluster.newGatewayIn(city, this.#home);
    gateway.listsNamespaces = true;
    return gateway;
  }

  /** Sends the call with the API token, unless it is local. @throws {Error} without a response. */
  async ask({ path, isLocal = false, ...init }: Call, gateway = this.newGateway()): Promise<TimedAnswer> {
    const plain = new Request(`http://127.0.0.1${path}`, init);
    const request = isLocal ? plain : withToken(plain, this.token.secret);
    const sentAt = this.world.now;
    const heard = await this.driver.hear<HttpAnswer>((tell) => gateway.fetch(request, tell), 120_000);
    if (heard?.type !== "answer") throw new Error(`[liveness] ${init.method} ${path} got no response`);
    return { ...heard.answer, tookMs: this.world.now - sentAt };
  }

  /** Runs one call to its end. @throws {Error} unless it succeeds. */
  async msOf(call: Call, gateway = this.newGateway()): Promise<number> {
    const { status, text, tookMs } = await this.finish(async () => this.ask(call, gateway));
    if (status >= 300) throw new Error(`${call.method} ${call.path} has failed after ${tookMs} ms: ${text}`);
    return tookMs;
  }

  get objects(): Cluster["objects"] {
    return [...this.cluster.objects, ...this.system.objects];
  }

  /** Waits until the deployment is idle, and evicts the objects. @param startMs gives the time of each one's next start. */
  async sleep(startMs: () => number, objects = this.objects): Promise<void> {
    await this.world.run(restMs);
    for (const object of objects) putToSleep(object, startMs());
  }

  /** The region's objects of both namespaces hang for ever. */
  hangRegion(region: string): void {
    for (const object of this.objects) if (object.region === region) object.hang.begin();
  }
}
