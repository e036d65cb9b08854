/**
 * Clients that read keys, services and decisions through the native, etcd and Consul APIs. They read single keys, whole
 * ranges of several pages, and paged listings.
 */
import { utf8 } from "../../../../src/support/bytes.ts";
import { json } from "./answers.ts";
import { keyNames, keyPrefix, type ApiCall, type ApiDriver } from "./driver.ts";

const base64 = (text: string): string => utf8(text).toBase64();
const pageKeys = 5;

export class ApiReaders {
  readonly #api: ApiDriver;

  constructor(api: ApiDriver, clients: number) {
    this.#api = api;
    for (let i = 0; i < clients; i += 1) api.driver.begin(async () => this.#live(`reader${i}`));
  }

  async #live(client: string): Promise<void> {
    const { rng } = this.#api;
    const acts = [
      async () => this.#one(client),
      async () => this.#pages(client),
      async () => this.#etcd(client),
      async () => this.#consul(client),
      async () => this.#services(client),
      async () => this.#decision(client),
    ];
    while (this.#api.running) {
      await this.#api.pause(rng.between(50, 700));
      await rng.pick(acts)();
    }
  }

  async #get(client: string, path: string): Promise<ApiCall> {
    return this.#api.call(client, { method: "GET", path });
  }

  async #one(client: string): Promise<void> {
    const prefix = this.#api.rng.pick(keyNames);
    this.#api.looked.push({ call: await this.#get(client, `/kv/${prefix}`), language: "synod", prefix });
  }

  /** All pages have the revision of the first page. */
  async #pages(client: string): Promise<void> {
    let cursor = "";
    for (let pages = 0; pages < 6 && this.#api.running; pages += 1) {
      const from = cursor === "" ? "" : `&cursor=${cursor}`;
      const call = await this.#get(client, `/kv?prefix=${keyPrefix}&limit=${pageKeys}${from}`);
      this.#api.looked.push({ call, language: "synod", prefix: keyPrefix });
      const { cursor: next } = json(call.body);
      if (call.status !== 200 || typeof next !== "string") return;
      cursor = next;
    }
  }

  async #etcd(client: string): Promise<void> {
    const body = { key: base64(keyPrefix), range_end: base64("api0") };
    const call = await this.#api.call(client, { method: "POST", path: "/v3/kv/range", body });
    this.#api.looked.push({ call, language: "etcd", prefix: keyPrefix });
  }

  async #consul(client: string): Promise<void> {
    const call = await this.#get(client, `/v1/kv/${keyPrefix}?recurse`);
    this.#api.looked.push({ call, language: "consul", prefix: keyPrefix });
  }

  async #services(client: string): Promise<void> {
    const service = this.#api.rng.pick(["api", "api-many", "api-consul", "api-agent"]);
    const language = this.#api.rng.pick(["synod", "consul", "agent"] as const);
    const filter = encodeURIComponent(`Service == "${service}"`);
    const path = {
      synod: `/services/${service}?health=any&order=name`,
      consul: `/v1/health/service/${service}`,
      agent: `/v1/agent/services?filter=${filter}`,
    }[language];
    this.#api.found.push({ call: await this.#get(client, path), service, language });
  }

  async #decision(client: string): Promise<void> {
    const id = this.#api.decisionId();
    this.#api.proposed.push({ call: await this.#get(client, `/decisions/${id}`), id, value: null });
  }
}
