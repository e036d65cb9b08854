/**
 * Services that register with checks through the native and Consul APIs. They renew for a while, then stop renewing or
 * deregister.
 */
import type { ApiCall, ApiDriver } from "./driver.ts";

const ttlSeconds = 2;
/** Long enough for other clients to look the instance up. */
const longSeconds = 6;

const numbered = (session: string, sequence: number): Readonly<Record<string, string>> => ({
  "synod-session": session,
  "synod-sequence": String(sequence),
});

const bodyWith = (instance: string, mark: string, output: string | null): object => ({
  address: "192.0.2.1",
  port: 80,
  ttl: ttlSeconds,
  meta: { mark },
  ...(output === null ? {} : { checks: [{ kind: "ttl", id: `beat-${instance}`, ttl: 4, status: "passing", output }] }),
});

export class ApiRegistrants {
  readonly #api: ApiDriver;

  constructor(api: ApiDriver, clients: number) {
    this.#api = api;
    for (let i = 0; i < clients; i += 1) api.driver.begin(async () => this.#live(`server${i}`));
  }

  async #live(client: string): Promise<void> {
    const { rng } = this.#api;
    for (let life = 1; this.#api.running; life += 1) {
      await this.#api.pause(rng.between(100, 900));
      const name = `${client}-${life}`;
      const native = async (): Promise<void> => this.#native(client, name);
      const others = [
        async () => this.#many(client, name),
        async () => this.#consul(client, name),
        async () => this.#agent(client, name),
      ];
      await rng.pick([native, native, ...others])();
    }
  }

  async #native(client: string, instance: string): Promise<void> {
    const api = this.#api;
    const [mark, output] = [api.mark(client), api.mark(client)];
    const isChecked = api.rng.chance(0.7);
    const isNumbered = api.rng.chance(0.5);
    const path = `/services/api/${instance}`;
    let sequence = 0;
    const put = async (): Promise<ApiCall> => {
      sequence += 1;
      const headers = isNumbered ? numbered(instance, sequence) : {};
      const body = bodyWith(instance, mark, isChecked ? output : null);
      const call = await api.call(client, { method: "PUT", path, headers, body, ...api.named(client) });
      api.kept.push({ call, lease: `instance/synod/${instance}`, ttlMs: ttlSeconds * 1000 });
      return call;
    };
    const registered = await put();
    api.marked.push({ call: registered, mark, part: null, again: true });
    if (isChecked) api.marked.push({ call: registered, mark: output, part: null, again: true });
    if (registered.status === null || registered.status >= 300) return;
    if (isNumbered) await this.#late(client, instance);
    for (let renewals = api.rng.whole(0, 5); renewals > 0 && api.running; renewals -= 1) {
      await api.pause(ttlSeconds * 250);
      const startedAt = api.now;
      const { status } = await put();
      if (status === null || status >= 300 || api.now - startedAt > ttlSeconds * 500) return;
    }
    if (api.rng.chance(0.5)) await api.call(client, { method: "DELETE", path });
  }

  /** Registers with an outdated sequence number. This must be rejected and change neither instance nor check. */
  async #late(client: string, instance: string): Promise<void> {
    const api = this.#api;
    const [mark, output] = [api.mark(client), api.mark(client)];
    const body = bodyWith(instance, mark, output);
    const path = `/services/api/${instance}`;
    const call = await api.call(client, { method: "PUT", path, headers: numbered(instance, 1), body });
    api.marked.push({ call, mark, part: null }, { call, mark: output, part: null });
  }

  /** Registers more instances in one request than fit on one page of a lookup. */
  async #many(client: string, name: string): Promise<void> {
    const api = this.#api;
    const register = Array.from({ length: api.rng.whole(8, 14) }, (_, i) => ({
      service: "api-many",
      instance: `${name}-${i}`,
      address: "192.0.2.3",
      port: 80,
      ttl: longSeconds,
      meta: { mark: api.mark(client) },
    }));
    const call = await api.call(client, {
      method: "POST",
      path: "/services",
      body: { register },
      ...api.named(client),
    });
    for (const [part, { meta }] of register.entries()) api.marked.push({ call, mark: meta.mark, part });
    await api.pause(api.rng.between(100, 2_000));
    const deregister = register.map(({ service, instance }) => ({ service, instance }));
    await api.call(client, { method: "POST", path: "/services", body: { deregister }, ...api.named(client) });
  }

  async #consul(client: string, instance: string): Promise<void> {
    const api = this.#api;
    const [mark, output, ref] = [api.mark(client), api.mark(client), api.mark(client)];
    const body = {
      Node: `node-${instance}`,
      Address: "192.0.2.2",
      NodeMeta: { ref },
      Service: { ID: instance, Service: "api-consul", Port: 80, Meta: { mark } },
      Check: { CheckID: `alive-${instance}`, Name: "alive", Status: "passing", ServiceID: instance, Output: output },
    };
    const ids = [instance, body.Check.CheckID];
    for (const id of ids) api.lasting.add(id);
    const call = await api.call(client, { method: "PUT", path: "/v1/catalog/register", body });
    for (const one of [mark, output, ref]) api.marked.push({ call, mark: one, part: null });
    if (!api.rng.chance(0.5)) return;

    const gone = { Node: `node-${instance}` };
    const removed = await api.call(client, { method: "PUT", path: "/v1/catalog/deregister", body: gone });
    if (call.status === 200 && removed.status === 200) for (const id of ids) api.lasting.delete(id);
  }

  /** Uses Consul's agent API. All gateways act as the same agent. */
  async #agent(client: string, instance: string): Promise<void> {
    const api = this.#api;
    const put = async (path: string, body?: object): Promise<ApiCall> =>
      api.call(client, { method: "PUT", path: `/v1/agent/${path}`, ...(body === undefined ? {} : { body }) });
    const [mark, note] = [api.mark(client), api.mark(client)];
    const check = { CheckID: `beat-${instance}`, TTL: "4s" };
    const body = { ID: instance, Name: "api-agent", Port: 80, Meta: { mark }, Check: check };
    const ids = [instance, check.CheckID];
    for (const id of ids) api.lasting.add(id);
    const registered = await put("service/register", body);
    api.marked.push({ call: registered, mark, part: null });
    if (registered.status !== 200) return;
    const passed = await put(`check/pass/${check.CheckID}?note=${encodeURIComponent(note)}`);
    api.marked.push({ call: passed, mark: note, part: null });
    await api.pause(api.rng.between(100, 2_000));
    const removed = await put(`service/deregister/${instance}`);
    if (removed.status === 200) for (const id of ids) api.lasting.delete(id);
  }
}
