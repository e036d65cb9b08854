/** Makes the library's objects and some valid arguments, for `arguments.test.ts`. */
import { op, Synod, type RunningJob } from "../../../src/client/index.ts";
import { Pipeline } from "../../../src/client/pipeline.ts";
import { httpTimeSource, HybridClock, SynodClock, usualPlatform } from "../../../src/client/time.ts";
import { forever, Queue } from "../client/scripted-queue.ts";
import { silent, within } from "../client/scripted-server.ts";
import { TimeGateway } from "../client/time-gateway.ts";

const url = "http://127.0.0.1";
const platform = usualPlatform();

/** Valid values for the parameters and required options whose types allow more than the library does. */
export const validByName: Readonly<Record<string, unknown>> = {
  url,
  target: url,
  platform,
  random: platform.random,
  watched: { key: "a" },
  signal: new AbortController().signal,
  secret: `whsec_${"abcd".repeat(11)}`,
  synod: new Synod(url),
  input: "/a",
};

const entry = { status: 200, key: "a", value: "1", modRevision: 2, version: 1 };
/** Has the fields of each response that the objects below need. */
const anyResponse = { ...entry, id: "7", name: "a", token: 2, ttl: 15, owner: "a", acceptors: [] };

/** A callback that hands out its argument, and never returns. */
const keptOpen =
  <Given>(take: (given: Given) => void) =>
  async (given: Given): Promise<never> => {
    take(given);
    return forever();
  };

/** The objects of one client, which counts its requests. */
export class Objects {
  readonly #queue = new Queue();
  readonly #synod = this.#queue.server.client;
  readonly #gateway = new TimeGateway();
  readonly #clockClient = new Synod(url, { fetch: this.#gateway.fetch });
  readonly #pipeline = new Pipeline({
    url,
    open: () => {
      this.#sockets += 1;
      throw new Error("this test has no sockets");
    },
  });
  #sockets = 0;

  readonly #makers: Readonly<Record<string, () => unknown>> = {
    op: () => op,
    Synod: () => this.#synod,
    Lock: () => this.#synod.lock("a"),
    Seat: () => this.#synod.stand("a", { value: "1" }),
    Lease: () => this.#synod.lease(),
    Transaction: () => new Promise((resolve) => void this.#synod.transact(keptOpen(resolve)).catch(String)),
    Entry: () => this.#synod.get("a"),
    Value: () => this.#synod.decision("a"),
    ChosenValue: () => this.#synod.decision("a"),
    Decision: () => this.#synod.decision("a"),
    ListedDecision: () => this.#synod.decision("a"),
    Leader: async () => (await this.#synod.electionInfo("a")).leader,
    Registration: () => this.#synod.register("a", { instance: "a", address: "127.0.0.1", port: 1 }),
    Service: () => this.#synod.service("a", { fetch: forever }),
    QueueClient: () => this.#synod.queue("a"),
    ScheduleClient: () => this.#synod.schedule("a"),
    WorkflowClient: () => this.#synod.workflow("a"),
    Run: () => this.#synod.run("a"),
    Work: () => this.#queue.work(forever),
    RunningJob: () => this.#job(),
    Store: async () => (await this.#job()).store,
    Mirror: () => {
      this.#queue.others = (request, count) =>
        request.line.startsWith("GET /kv") ? { keys: [], revision: 1, cursor: null } : silent(request, count);
      return this.#synod.mirror("a");
    },
    RunningClock: () => this.#clockClient.clock(),
    Pipeline: () => this.#pipeline,
    HybridClock: () => new HybridClock({ physical: Date.now }),
    SynodClock: () => {
      const source = httpTimeSource({ url, fetch: this.#gateway.fetch, random: platform.random });
      return new SynodClock({ sources: [source], platform });
    },
  };

  get requests(): number {
    return this.#queue.server.requests.length + this.#gateway.requests + this.#sockets;
  }

  /** @param type the name of an exported type. Later requests get no response. */
  async of(type: string): Promise<object> {
    const make = this.#makers[type];
    if (make === undefined)
      throw new Error(`${type} has methods: make such an object here, or list it as an exception`);
    this.#queue.others = ({ line }) => (line === "POST /batch" ? { results: [entry] } : anyResponse);
    const object = await within(1000, Promise.resolve(make()));
    if (typeof object !== "object" || object === null || object instanceof Error)
      throw new Error(`no ${type} was made: ${String(object)}`);
    this.#queue.others = silent;
    return object;
  }

  close(): void {
    for (const one of [this.#synod, this.#clockClient, this.#pipeline]) one.close();
  }

  async #job(): Promise<RunningJob> {
    return new Promise((resolve) => void this.#queue.work(keptOpen(resolve)));
  }
}
