/**
 * Clients of locks and elections in the native, etcd and Consul APIs. They wait for a lock and write under it. Then
 * they release it, crash or let it expire.
 */
import { utf8 } from "../../../../src/support/bytes.ts";
import { json } from "./answers.ts";
import type { ApiCall, ApiDriver, Held } from "./driver.ts";

const ttlSeconds = 2;
/** A lease with this TTL outlasts the run, so its queue entry must be removed explicitly. */
const longSeconds = 3_600;
const base64 = (text: string): string => utf8(text).toBase64();

export class ApiLockers {
  readonly #api: ApiDriver;

  constructor(api: ApiDriver, clients: number) {
    this.#api = api;
    for (let i = 0; i < clients; i += 1) api.driver.begin(async () => this.#live(`locker${i}`));
  }

  async #live(client: string): Promise<void> {
    const { rng } = this.#api;
    const acts = [
      async () => this.#lock(client),
      async () => this.#election(client),
      async () => this.#etcdLock(client),
      async () => this.#etcdElection(client),
      async () => this.#consul(client),
    ];
    while (this.#api.running) {
      await this.#api.pause(rng.between(100, 900));
      // All clients use the same lock for a while, to create contention.
      await acts[Math.floor(this.#api.now / 4_000) % acts.length]?.();
    }
  }

  #held(call: ApiCall, how: Held["how"], queue: string, by: string | null = null): ApiCall {
    this.#api.held.push({ call, how, queue, by });
    return call;
  }

  // --- native API ---

  /** Joins the queue and waits. @returns the token, or null if the request failed or its outcome is unknown. */
  async #take(client: string, path: string, queue: string, said: object): Promise<number | null> {
    const api = this.#api;
    const body = { ttl: ttlSeconds, wait: api.rng.pick([0, 1, 3]), ...said };
    const call = await api.call(client, { method: "POST", path, body, ...api.named(client) });
    const { token } = json(this.#held(call, "taken", queue).body);
    this.#held(await api.call(client, { method: "GET", path }), "shown", queue);
    return call.status === 201 && typeof token === "number" ? token : null;
  }

  async #lock(client: string): Promise<void> {
    const api = this.#api;
    const [name, queue] = ["api-lock", "lapi-lock\0"];
    const token = await this.#take(client, `/locks/${name}`, queue, { owner: api.mark(client) });
    if (token === null) return;
    if (api.rng.chance(0.2)) await api.pause(api.rng.between(1, 2) * ttlSeconds * 1000);
    if (api.rng.chance(0.3)) await api.call(client, { method: "PUT", path: `/locks/${name}/${token}` });
    const headers = { "if-lock": `${name};${token}` };
    const mark = api.mark(client);
    const guarded = await api.call(client, { method: "PUT", path: `/kv/${name}`, headers, body: mark });
    api.marked.push({ call: guarded, mark, part: null });
    this.#held(guarded, "guarded", queue, String(token));
    // A request that cannot be guarded must be rejected. It must not ignore the guard.
    const decided = await api.call(client, { method: "PUT", path: `/decisions/${client}`, headers, body: mark });
    this.#held(decided, "guarded", queue);
    if (api.rng.chance(0.7)) await api.call(client, { method: "DELETE", path: `/locks/${name}/${token}` });
  }

  async #election(client: string): Promise<void> {
    const api = this.#api;
    const [path, queue] = ["/elections/api-election", "eapi-election\0"];
    const token = await this.#take(client, path, queue, { value: api.mark(client) });
    if (token === null) return;
    const value = api.mark(client);
    const call = await api.call(client, {
      method: "PUT",
      path: `${path}/${token}`,
      body: { value },
      ...api.named(client),
    });
    api.marked.push({ call, mark: value, part: null });
    this.#held(call, "guarded", queue, String(token));
    if (api.rng.chance(0.7)) await api.call(client, { method: "DELETE", path: `${path}/${token}` });
  }

  // --- etcd API ---

  async #post(client: string, name: string, body: object, named = false): Promise<ApiCall> {
    const key = named ? this.#api.named(client) : {};
    return this.#api.call(client, { method: "POST", path: `/v3/${name}`, body, ...key });
  }

  async #session(client: string): Promise<string | null> {
    const granted = await this.#post(
      client,
      "lease/grant",
      { TTL: this.#api.rng.pick([ttlSeconds, longSeconds]) },
      true,
    );
    this.#api.granted.push(granted);
    const { ID: lease } = json(granted.body);
    return granted.status === 200 && typeof lease === "string" ? lease : null;
  }

  /** Revokes the lease so that other clients can proceed. Retries if no response arrives. */
  async #end(client: string, lease: string): Promise<void> {
    for (let left = 10; left > 0; left -= 1) {
      if ((await this.#post(client, "lease/revoke", { ID: lease })).status !== null) return;
    }
  }

  async #etcdLock(client: string): Promise<void> {
    const lease = await this.#session(client);
    if (lease === null) return;
    const call = await this.#post(client, "lock/lock", { name: base64("api-mutex"), lease });
    const { key } = json(this.#held(call, "etcd", "kapi-mutex/", lease).body);
    // The longest pause exceeds the TTL of the waiting clients' leases.
    await this.#api.pause(this.#api.rng.pick([10, 400, 3_000]));
    if (typeof key !== "string") return;
    if (this.#api.rng.chance(0.5)) await this.#post(client, "lock/unlock", { key });
    await this.#end(client, lease);
  }

  async #etcdElection(client: string): Promise<void> {
    const api = this.#api;
    const lease = await this.#session(client);
    if (lease === null) return;
    const [name, queue] = [base64("api-leader"), "kapi-leader/"];
    const call = await this.#post(client, "election/campaign", { name, lease, value: base64(api.mark(client)) });
    const { leader } = json(this.#held(call, "etcd", queue, lease).body);
    this.#held(await this.#post(client, "election/leader", { name }), "shown", queue);
    if (leader === undefined) return;
    const mark = api.mark(client);
    const said = await this.#post(client, "election/proclaim", { leader, value: base64(mark) });
    api.marked.push({ call: said, mark, part: null });
    if (api.rng.chance(0.5)) await this.#post(client, "election/resign", { leader });
    await this.#end(client, lease);
  }

  // --- Consul API ---

  async #consul(client: string): Promise<void> {
    const api = this.#api;
    const session = { TTL: "10s", LockDelay: "0s", Behavior: "release" };
    const created = await api.call(client, { method: "PUT", path: "/v1/session/create", body: session });
    const { ID: by } = json(created.body);
    if (created.status !== 200 || typeof by !== "string") return;
    const key = "api-job/leader";
    // The holder may acquire the lock again, also in a transaction that first deletes the key.
    for (let times = api.rng.whole(1, 2); times > 0; times -= 1) {
      const mark = api.mark(client);
      const lock = { KV: { Verb: "lock", Key: key, Value: base64(mark), Session: by } };
      const steps = api.rng.chance(0.5) ? [{ KV: { Verb: "delete-tree", Key: "api-job/" } }, lock] : [lock];
      const call = api.rng.chance(0.7)
        ? await api.call(client, { method: "PUT", path: "/v1/txn", body: steps })
        : await api.call(client, { method: "PUT", path: `/v1/kv/${key}?acquire=${by}`, body: mark });
      api.marked.push({ call, mark, part: null });
      this.#held(call, "consul", key, by);
    }
    await api.pause(api.rng.between(10, 400));
    if (api.rng.chance(0.3)) await api.call(client, { method: "PUT", path: `/v1/kv/${key}?release=${by}` });
    await api.call(client, { method: "PUT", path: `/v1/session/destroy/${by}` });
  }
}
