/** Runs in place of Synod in the tests of the strict mode itself. Each path meets one behaviour of the platform. */
import { connect } from "cloudflare:sockets";
import { DurableObject } from "cloudflare:workers";

interface Env {
  readonly REPLICA: DurableObjectNamespace<Replica>;
  readonly SYNOD_TRACE_URL: string;
}

const sleep = async (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));
const objectIn = (env: Env, region: string): DurableObjectStub<Replica> =>
  env.REPLICA.get(env.REPLICA.idFromName(`probe/${region}`));
const outcomeOf = async (work: Promise<unknown>): Promise<string> => work.then(() => "ok", String);

export class Replica extends DurableObject<Env> {
  #count = 0;
  readonly #alarms: { readonly lateMs: number; readonly retryCount: number }[] = [];
  #throws = false;

  count(): number {
    this.#count += 1;
    return this.#count;
  }

  /** Calls the other object. No call waits for another one, so the chain exists only by inheritance. */
  async call(region: string): Promise<string> {
    return outcomeOf(objectIn(this.env, region).count());
  }

  /** Calls the other object `times` times, each after that one has called this one. */
  async alternate(other: string, times: number, first: boolean): Promise<string> {
    const before = this.#count;
    for (let sent = 0; sent < times; sent += 1) {
      while (this.#count - before < sent + (first ? 0 : 1)) await sleep(1);
      const outcome = await this.call(other);
      if (outcome !== "ok") return outcome;
    }
    return "ok";
  }

  async setAlarm(throws: boolean): Promise<boolean> {
    this.#throws = throws;
    this.#alarms.length = 0;
    const at = Date.now() + 20;
    await this.ctx.storage.setAlarm(at);
    return (await this.ctx.storage.getAlarm()) === at;
  }

  override alarm(info?: AlarmInvocationInfo): void {
    this.#alarms.push({ lateMs: Date.now() - (info?.scheduledTime ?? 0), retryCount: info?.retryCount ?? -1 });
    if (this.#throws) throw new Error("as requested");
  }

  async alarms(): Promise<string> {
    return JSON.stringify({ rung: this.#alarms, isSet: (await this.ctx.storage.getAlarm()) !== null });
  }

  async trace(): Promise<string> {
    return (await fetch(this.env.SYNOD_TRACE_URL)).text();
  }
}

/** The readings before and after a long computation, and after a timer that became due during it. */
async function readings(): Promise<readonly number[]> {
  const first = Date.now();
  const fired = new Promise<number>((resolve) => void setTimeout(() => resolve(Date.now()), 5));
  for (const until = performance.now() + 30; performance.now() < until;);
  return [Date.now() - first, (await fired) - first];
}

const times = <Result>(count: number, work: () => Result): Result[] => Array.from({ length: count }, work);

async function answer({ pathname, searchParams }: URL, env: Env, execution: ExecutionContext): Promise<unknown> {
  const [region, url] = [searchParams.get("region") ?? "wnam", searchParams.get("url") ?? ""];
  const count = Number(searchParams.get("count"));
  const object = objectIn(env, region);
  switch (pathname) {
    case "/count":
      return object.count();
    case "/calls":
      return Promise.all(times(count, async () => outcomeOf(object.count())));
    case "/alternate": {
      const second = objectIn(env, "enam").alternate("wnam", count, false);
      await objectIn(env, "enam").alarms();
      return Promise.race([second, objectIn(env, "wnam").alternate("enam", count, true)]);
    }
    case "/fetch":
      return Promise.all(
        times(count, async () => fetch(url).then(async (got) => `${got.status} ${await got.text()}`, String)),
      );
    case "/connect": {
      const address = { hostname: new URL(url).hostname, port: Number(new URL(url).port) };
      return Promise.all(times(count, async () => outcomeOf((async () => connect(address).opened)())));
    }
    case "/set-alarm":
      return object.setAlarm(searchParams.has("throws"));
    case "/alarms":
      return JSON.parse(await object.alarms());
    case "/trace":
      return object.trace();
    case "/readings":
      return readings();
    case "/now":
      return Date.now();
    case "/later":
      execution.waitUntil(sleep(count).then(async () => object.count()));
      return null;
    default:
      return null;
  }
}

export default {
  fetch: async (request: Request, env: Env, execution: ExecutionContext): Promise<Response> =>
    Response.json(await answer(new URL(request.url), env, execution)),
};
