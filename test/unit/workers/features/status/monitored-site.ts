/** A deployment on virtual time with API tokens and scheduled backups, in which a test causes incidents. */
import { expect } from "vitest";
import type { WritableArchive } from "../../../../../src/backup/archive.ts";
import type { ObjectAddress } from "../../../../../workers/adapters/port.ts";
import { cronRun } from "../../../../../workers/features/backup/cron-run.ts";
import { noteNamespace } from "../../../../../workers/features/tokens/namespaces.ts";
import { inNamespace, systemContext } from "../../../../../workers/replica-client/system.ts";
import { MemoryArchive } from "../decisions/many.ts";
import { Deployment, first, Gateway, onFreePlan, type Call, type Result } from "../regions/deployment.ts";

export const dayMs = 86_400_000;

/** Longer than the timeout of any call. */
const hangMs = 60_000;

export class Site {
  readonly deployment = new Deployment();
  env: object = { BACKUPS: {} };
  /** How long each object takes to start. */
  startMs = 0;
  /** Selects calls that fail at once. */
  loses: (call: Call) => boolean = () => false;
  readonly #readyAt = new Map<string, number>();
  readonly #archives = new Map<string, MemoryArchive>();
  #hangs: (object: ObjectAddress) => boolean = () => false;

  constructor() {
    this.deployment.measuresSizes = true;
    this.deployment.fate = (call) => (this.loses(call) ? "lost" : this.#delayOf(call));
  }

  #delayOf({ by, from, port, to }: Call): "lost" | number {
    if (by !== "gateway" && this.#hangs({ ...to, region: from })) return "lost";
    if (this.#hangs(to)) return hangMs;
    const kind = /^(acceptor|checker|clock)/.exec(port)?.[0] ?? "replica";
    const object = `${kind} ${to.namespace} ${to.region}`;
    const readyAt = this.#readyAt.get(object) ?? this.deployment.now + this.startMs;
    this.#readyAt.set(object, readyAt);
    return Math.max(0, readyAt - this.deployment.now);
  }

  hang(hangs: (object: ObjectAddress) => boolean): void {
    this.#hangs = hangs;
  }

  /** These replicas answer the gateway, but their own calls fail. */
  cutOff(isCutOff: (replica: ObjectAddress) => boolean): void {
    this.loses = ({ by, from, to }) => by !== "gateway" && isCutOff({ ...to, region: from });
    this.deployment.failsSelfTest = isCutOff;
  }

  /** Lets time pass, after which all objects sleep. */
  async idle(ms: number): Promise<void> {
    const stepMs = 3_000_000;
    for (let left = ms; left > 0; left -= stepMs) await this.deployment.pass(Math.min(left, stepMs));
    for (const region of first) this.deployment.restart(region);
    this.#readyAt.clear();
  }

  /** Each request reaches a gateway that remembers nothing. */
  async #fetch(line: string, init: RequestInit): Promise<Response> {
    const [method = "", path = ""] = line.split(" ");
    const request = new Request(`http://synod.test${path}`, { method, ...init });
    const context = { ...this.deployment.gateway("wnam").context, onInitialized: noteNamespace };
    return new Gateway(this.deployment, context).fetch(request, this.env);
  }

  /** Sends a request as root. @throws {Error} unless it succeeds. */
  async must<Json = object>(line: string, body?: object | string): Promise<Json> {
    const headers = { "content-type": "application/json" };
    const response = await this.#fetch(line, body === undefined ? {} : { headers, body: JSON.stringify(body) });
    const text = await response.text();
    expect(response.status, `${line}: ${text}`).toBeLessThan(300);
    return JSON.parse(text || "{}") as Json;
  }

  /** Sends a request that finds all objects asleep. @param secret null for root. */
  async poll(line: string, secret: string | null): Promise<Pick<Result, "status" | "text" | "tookMs">> {
    await this.idle(60_000);
    const sentAt = this.deployment.now;
    const response = await this.#fetch(line, secret === null ? {} : { headers: { authorization: `Bearer ${secret}` } });
    return { status: response.status, text: await response.text(), tookMs: this.deployment.now - sentAt };
  }

  /** @returns the secret of a token with `store:read`. */
  async createToken(name: string, ns: string, lifeMs?: number): Promise<string> {
    const rules = [{ ns, on: "store", may: ["read"] }];
    const expires = lifeMs === undefined ? null : this.deployment.now + lifeMs;
    return (await this.must<{ secret: string }>("POST /tokens", { name, rules, expires })).secret;
  }

  async replaceAcceptors(namespace: string): Promise<void> {
    const { context } = this.deployment.gateway("wnam");
    await new Gateway(this.deployment, inNamespace(context, namespace)).change(first);
  }

  /** Does the work of the cron trigger. @param options.unwritable the namespace whose files the bucket refuses. */
  async backUp({ subrequests = 1_000, unwritable = "" } = {}): Promise<void> {
    const system = onFreePlan(systemContext(this.deployment.gateway("wnam").context));
    const callsLeft = (): number => system.callsLeft() - (1_000 - subrequests);
    const context = { ...system, config: { ...system.config, subrequests }, callsLeft };
    await this.deployment.until(cronRun(context, this.#bucket(unwritable), 7 * dayMs));
  }

  #bucket(unwritable: string): WritableArchive {
    const archiveOf = (namespace: string): MemoryArchive => {
      const archive = this.#archives.get(namespace) ?? new MemoryArchive();
      this.#archives.set(namespace, archive);
      return archive;
    };
    return {
      namespaces: async () => [...this.#archives.keys()],
      names: async (namespace) => archiveOf(namespace).names(),
      read: async (place, file) => archiveOf(place.namespace).read(place, file),
      remove: async (place) => archiveOf(place.namespace).remove(place),
      write: async (place, file, bytes) => {
        if (place.namespace === unwritable) throw new Error("the bucket is full");
        return archiveOf(place.namespace).write(place, file, bytes);
      },
    };
  }
}
