/**
 * Clients that write keys and propose decisions through the native, etcd and Consul APIs. They send single writes,
 * transactions, batches and deletions. Unique marks in the values identify the writes in the log.
 */
import { utf8 } from "../../../../src/support/bytes.ts";
import { keyNames, keyPrefix, type ApiCall, type ApiDriver, type Sent } from "./driver.ts";

const base64 = (text: string): string => utf8(text).toBase64();

/** Keys that hold one of two values. */
const flags = ["flag/a", "flag/b"];

export class ApiWriters {
  readonly #api: ApiDriver;

  constructor(api: ApiDriver, clients: number) {
    this.#api = api;
    for (let i = 0; i < clients; i += 1) api.driver.begin(async () => this.#live(`writer${i}`));
  }

  async #live(client: string): Promise<void> {
    const { rng } = this.#api;
    // Create all keys first, so that the range has several pages from the start.
    await this.#batch(client, keyNames);
    const some = async (): Promise<void> => this.#batch(client, rng.some(keyNames, 0.2));
    const acts = [
      async () => this.#put(client),
      async () => this.#txn(client),
      some,
      async () => this.#remove(client),
      async () => this.#etcd(client),
      async () => this.#etcdTxn(client),
      async () => this.#consul(client),
      async () => this.#flag(client),
      async () => this.#decide(client),
    ];
    while (this.#api.running) {
      await this.#api.pause(rng.between(50, 700));
      await rng.pick(acts)();
    }
  }

  async #change(client: string, mark: string, sent: Sent): Promise<ApiCall> {
    const call = await this.#api.call(client, sent);
    this.#api.marked.push({ call, mark, part: null });
    return call;
  }

  async #put(client: string): Promise<void> {
    const { rng } = this.#api;
    const mark = this.#api.mark(client);
    const headers = rng.pick([{}, {}, { "if-none-match": "*" }, { "if-match": "*" }] as const);
    const path = `/kv/${rng.pick(keyNames)}`;
    await this.#change(client, mark, { method: "PUT", path, headers, body: mark, ...this.#api.named(client) });
  }

  async #remove(client: string): Promise<void> {
    const key = this.#api.rng.pick(keyNames);
    const language = this.#api.rng.pick(["synod", "etcd", "consul"] as const);
    const sent: Readonly<Record<typeof language, Sent>> = {
      synod: { method: "DELETE", path: `/kv/${key}`, ...this.#api.named(client) },
      etcd: { method: "POST", path: "/v3/kv/deleterange", body: { key: base64(key) }, ...this.#api.named(client) },
      consul: { method: "DELETE", path: `/v1/kv/${key}` },
    };
    this.#api.looked.push({ call: await this.#api.call(client, sent[language]), language, prefix: key });
  }

  /** Writes two keys or none. Both branches also read the whole range. */
  async #txn(client: string): Promise<void> {
    const { rng } = this.#api;
    const mark = this.#api.mark(client);
    const keys = new Set([rng.pick(keyNames), rng.pick(keyNames)]);
    const [key, exists] = [rng.pick(keyNames), rng.chance(0.7)];
    const get = { get: { prefix: keyPrefix } };
    const body = {
      if: [{ key, version: exists ? { greater: 0 } : { equal: 0 } }],
      // oxlint-disable-next-line unicorn/no-thenable -- an array does not make the object thenable
      then: [...[...keys].map((one) => ({ put: { key: one, value: mark } })), get],
      else: [get],
    };
    const call = await this.#change(client, mark, { method: "POST", path: "/txn", body, ...this.#api.named(client) });
    this.#api.compared.push({ call, key, exists });
    this.#api.looked.push({ call, language: "synod", prefix: keyPrefix });
  }

  async #batch(client: string, keys: readonly string[]): Promise<void> {
    if (keys.length === 0) return;
    const parts = keys.map((key) => ({ key, value: this.#api.mark(client) }));
    const body = { operations: parts.map((put) => ({ put })) };
    const call = await this.#api.call(client, { method: "POST", path: "/batch", body, ...this.#api.named(client) });
    for (const [part, { value: mark }] of parts.entries()) this.#api.marked.push({ call, mark, part });
  }

  async #etcd(client: string): Promise<void> {
    const mark = this.#api.mark(client);
    const body = { key: base64(this.#api.rng.pick(keyNames)), value: base64(mark) };
    await this.#change(client, mark, { method: "POST", path: "/v3/kv/put", body, ...this.#api.named(client) });
  }

  async #etcdTxn(client: string): Promise<void> {
    const { rng } = this.#api;
    const mark = this.#api.mark(client);
    const [key, exists] = [rng.pick(keyNames), rng.chance(0.7)];
    const range = { request_range: { key: base64(keyPrefix), range_end: base64("api0") } };
    const body = {
      compare: [{ key: base64(key), target: "VERSION", result: exists ? "GREATER" : "EQUAL", version: "0" }],
      success: [{ request_put: { key: base64(rng.pick(keyNames)), value: base64(mark) } }, range],
      failure: [range],
    };
    const sent = { method: "POST", path: "/v3/kv/txn", body, ...this.#api.named(client) } as const;
    const call = await this.#change(client, mark, sent);
    this.#api.compared.push({ call, key, exists });
    this.#api.looked.push({ call, language: "etcd", prefix: keyPrefix });
  }

  async #consul(client: string): Promise<void> {
    const { rng } = this.#api;
    const mark = this.#api.mark(client);
    const cas = rng.chance(0.3) ? "?cas=0" : "";
    await this.#change(client, mark, { method: "PUT", path: `/v1/kv/${rng.pick(keyNames)}${cas}`, body: mark });
  }

  /**
   * Sets one key repeatedly through random gateways to one of two values. The key may already have that value, and a
   * lagging replica may still have an earlier one.
   */
  async #flag(client: string): Promise<void> {
    const { rng } = this.#api;
    const key = rng.pick(flags);
    for (let changes = rng.whole(2, 6); changes > 0; changes -= 1) {
      const value = rng.pick(["on", "off"]);
      const [path, KV] = [`/v1/kv/${key}`, { Verb: "set", Key: key, Value: base64(value) }];
      const remove: Sent = { method: "DELETE", path };
      const sent = rng.pick<Sent>([
        { method: "PUT", path: `/kv/${key}`, body: value, ...this.#api.named(client) },
        { method: "POST", path: "/v3/kv/put", body: { key: base64(key), value: base64(value) } },
        { method: "PUT", path, body: value },
        { method: "PUT", path: `${path}?cas=0`, body: value },
        { method: "PUT", path: "/v1/txn", body: [{ KV }] },
        remove,
      ]);
      const call = await this.#api.call(client, sent);
      this.#api.placed.push({ call, key, value: sent === remove ? null : value });
    }
  }

  /** Gateways cache decisions. A repeated request must get the same value. */
  async #decide(client: string): Promise<void> {
    const [id, value] = [this.#api.decisionId(), this.#api.mark(client)];
    const sent = { method: "PUT", path: `/decisions/${id}`, body: value, ...this.#api.named(client) } as const;
    this.#api.proposed.push({ call: await this.#api.call(client, sent), id, value });
  }
}
