/**
 * Clients of `GET /pipeline`, without the socket. A frame contains several requests, which are answered in any order.
 * Clients disconnect at any time. They retry unanswered requests with an idempotency key on another pipeline.
 */
import { Pipeline } from "../../../../workers/features/keys/routes/pipeline.ts";
import { json, listOf, numberOf } from "./answers.ts";
import { keyNames, type ApiCall, type ApiDriver, type Sent } from "./driver.ts";

const timeLimitMs = 6_000;

/** One request of a frame and its recorded call. */
interface FrameRequest {
  readonly call: ApiCall;
  readonly request: object;
  readonly key: string;
  /** Null for a read. */
  readonly mark: string | null;
}

export class ApiPipeliners {
  readonly #api: ApiDriver;

  constructor(api: ApiDriver, clients: number) {
    this.#api = api;
    for (let i = 0; i < clients; i += 1) api.driver.begin(async () => this.#live(`piper${i}`));
  }

  async #live(client: string): Promise<void> {
    const api = this.#api;
    while (api.running) {
      await api.pause(api.rng.between(50, 900));
      const all = Array.from({ length: api.rng.whole(1, 8) }, () => this.#asked(client));
      let open: readonly FrameRequest[] = all;
      for (let attempt = 1; attempt <= 3 && open.length > 0; attempt += 1) {
        await this.#send(open);
        open = open.filter(({ call }) => call.sent.key !== undefined && (call.status === null || call.status >= 500));
        for (const { call } of open) call.inDoubt ||= json(call.body)["outcome"] !== "not-applied";
      }
      for (const { call, key, mark } of all) {
        if (mark === null) api.looked.push({ call, language: "synod", prefix: key });
        else api.marked.push({ call, mark, part: null });
      }
    }
  }

  #asked(client: string): FrameRequest {
    const api = this.#api;
    const key = api.rng.pick(keyNames);
    const path = `/kv/${key}`;
    if (api.rng.chance(0.4))
      return { call: api.note(client, { method: "GET", path }), request: { get: { key } }, key, mark: null };
    const mark = api.mark(client);
    const sent: Sent = { method: "PUT", path, body: mark, ...api.named(client) };
    const request = { put: { key, value: mark }, ...(sent.key === undefined ? {} : { idempotencyKey: sent.key }) };
    return { call: api.note(client, sent), request, key, mark };
  }

  /** Returns when all requests are answered or the client disconnects. */
  async #send(asked: readonly FrameRequest[]): Promise<void> {
    const { driver, rng } = this.#api;
    const gateway = driver.cluster.gateway(rng.pick(driver.regions));
    let isOpen = true;
    let left = asked.length;
    // Discard the results of the previous attempt.
    for (const { call } of asked)
      Object.assign(call, { requestedAt: this.#api.now, status: null, body: null, returnedAt: null });
    const answered = (tell: (received: null) => void, message: string): void => {
      if (!isOpen) return;
      for (const result of listOf(json(JSON.parse(message))["results"])) {
        const { id, status, problem, ...members } = json(result);
        const call = asked[Number(id)]?.call;
        if (call === undefined) throw new Error(`a pipeline was answered with the unknown id ${String(id)}`);
        call.status = Number(status);
        call.returnedAt = this.#api.now;
        // Convert the result to the response of `/kv/{key}`.
        const revision = numberOf(members["revision"]);
        call.headers = new Headers(revision === null ? {} : { "synod-revision": `${revision}` });
        call.body = problem ?? (call.sent.method === "GET" ? members["value"] : members);
        left -= 1;
      }
      if (left === 0) tell(null);
    };
    await driver.hear<null>(
      (tell) => {
        gateway.serve(
          async (context) => {
            const sink = {
              unread: 0,
              lacksRoom: false,
              send: (message: string) => answered(tell, message),
              close: (code: number, reason: string) => driver.world.fail(new Error(`closed by ${code}: ${reason}`)),
            };
            const requests = asked.map(({ request }, id) => ({ id, ...request }));
            new Pipeline(context, sink).take(JSON.stringify({ requests }));
          },
          () => undefined,
        );
      },
      rng.chance(0.2) ? rng.between(1, 300) : timeLimitMs,
    );
    isOpen = false;
  }
}
