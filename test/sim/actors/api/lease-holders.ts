/**
 * Clients that attach keys to leases through the native and etcd APIs. They renew each lease for a while, then revoke
 * it or let it expire.
 */
import { utf8 } from "../../../../src/support/bytes.ts";
import { json } from "./answers.ts";
import { keyPrefix, type ApiDriver, type Sent } from "./driver.ts";

const ttlSeconds = 2;

export class ApiLeaseHolders {
  readonly #api: ApiDriver;

  constructor(api: ApiDriver, clients: number) {
    this.#api = api;
    for (let i = 0; i < clients; i += 1) api.driver.begin(async () => this.#live(`holder${i}`));
  }

  async #live(client: string): Promise<void> {
    const api = this.#api;
    while (api.running) {
      await api.pause(api.rng.between(100, 900));
      const body = { ttl: ttlSeconds };
      const call = await api.call(client, { method: "POST", path: "/leases", body, ...api.named(client) });
      api.granted.push(call);
      const { id } = json(call.body);
      if (call.status !== 201 || typeof id !== "string") continue;
      await this.#tie(client, id);
      await this.#keep(client, id);
      if (api.rng.chance(0.5))
        await api.call(client, { method: "DELETE", path: `/leases/${id}`, ...api.named(client) });
    }
  }

  async #tie(client: string, lease: string): Promise<void> {
    const api = this.#api;
    const [key, mark] = [`${keyPrefix}${client}`, api.mark(client)];
    const etcd = { key: utf8(key).toBase64(), value: utf8(mark).toBase64(), lease };
    const sent: Sent = api.rng.chance(0.5)
      ? { method: "PUT", path: `/kv/${key}?lease=${lease}`, body: mark }
      : { method: "POST", path: "/v3/kv/put", body: etcd };
    api.marked.push({ call: await api.call(client, { ...sent, ...api.named(client) }), mark, part: null });
  }

  async #keep(client: string, lease: string): Promise<void> {
    const api = this.#api;
    for (let renewals = api.rng.whole(0, 5); renewals > 0 && api.running; renewals -= 1) {
      await api.pause(ttlSeconds * 250);
      const sent: Sent = api.rng.chance(0.5)
        ? { method: "PUT", path: `/leases/${lease}` }
        : { method: "POST", path: "/v3/lease/keepalive", body: { ID: lease } };
      const call = await api.call(client, sent);
      api.kept.push({ call, lease, ttlMs: ttlSeconds * 1000 });
      if (call.status !== 200) return;
    }
  }
}
