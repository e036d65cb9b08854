/**
 * Fills one of the two namespaces as root. They differ in every value that rule Z26 hides from the
 * token, and in the names that no rule covers. Both get the same number of writes, so their revisions are equal.
 * Nothing here expires or fires while a test runs.
 */
import type { Action } from "../../../../src/tokens/rules.ts";
import type { Client } from "../../../support/gateway/permissions.ts";
import { allNames, counterNames, privateNames, sharedNames, type Grants, type Subject } from "./grants.ts";

/** The value of a secret in the first and in the second namespace. Their lengths differ, too. */
export const secrets = ["red", "blue"] as const;
const day = 86_400;

export class Contents {
  /** Where root reads what the token may not change. */
  readonly protectedPaths: string[] = [];
  /** The responses to root, in which requests find ids. */
  readonly responses: string[] = [];
  readonly #root: Client;
  readonly #grants: Grants;
  readonly #side: 0 | 1;

  constructor(root: Client, grants: Grants, side: 0 | 1) {
    this.#root = root;
    this.#grants = grants;
    this.#side = side;
  }

  /** @param withJobs jobs take half of the time, so most seeds of other subjects go without them. */
  async fill(withJobs: boolean): Promise<void> {
    await this.#keys();
    await this.#locks();
    await this.#counters();
    await this.#limits();
    await this.#eventsAndDecisions();
    await this.#services();
    await this.#nodes();
    if (!withJobs) return;
    await this.#queues();
    await this.#workflowsAndSchedules();
  }

  /** Puts the secrets back into the keys that the token may overwrite. */
  async resetKeys(): Promise<void> {
    for (const name of allNames.filter((one) => this.#may(one, "keys:write"))) {
      await this.#root.must(`PUT /kv/${name}`, this.#secret(this.#may(name, "keys:read")));
    }
  }

  async #write(line: string, body?: object | string): Promise<Readonly<Record<string, unknown>>> {
    const json = await this.#root.must(line, body);
    this.responses.push(JSON.stringify(json));
    return json;
  }

  #may(name: string | null, ...actions: readonly Action[]): boolean {
    return this.#grants.may(name, ...actions);
  }

  #variant(isVisible: boolean): 0 | 1 {
    return isVisible ? 0 : this.#side;
  }

  #secret(isVisible: boolean): string {
    return secrets[this.#variant(isVisible)];
  }

  #namesOf(on: Subject): readonly string[] {
    const own = privateNames.map((name) => (this.#variant(this.#grants.covers(on, name)) === 0 ? name : `${name}x`));
    return [...sharedNames, ...own];
  }

  #keep(path: string, mayChange: boolean): void {
    if (!mayChange) this.protectedPaths.push(path);
  }

  async #keys(): Promise<void> {
    const sessions: string[] = [];
    for (const _ of secrets) {
      const { ID } = await this.#write("PUT /v1/session/create", { Name: this.#secret(false), TTL: "24h" });
      sessions.push(String(ID));
      this.#keep(`/v1/session/info/${String(ID)}`, false);
    }
    await this.#write("POST /leases", { id: "7", ttl: day - this.#side });
    await this.#write("POST /leases", { id: String(8 + this.#side), ttl: day });
    for (const id of ["7", "8"]) this.#keep(`/leases/${id}`, false);
    for (const name of this.#namesOf("keys")) {
      const variant = this.#variant(this.#may(name, "keys:read"));
      const parameters = { "a-1": `flags=${variant + 1}`, "b-1": `acquire=${sessions[variant]}` }[name] ?? "";
      await this.#write(`PUT /v1/kv/${name}?${parameters}`, secrets[variant]);
    }
    // These are also the entries of etcd's locks and elections.
    for (const name of ["a/7", "b/7"]) {
      await this.#write(`PUT /kv/${name}?lease=7`, this.#secret(this.#may(name, "keys:read")));
    }
    for (const name of [...allNames, "a/7", "b/7", "c"]) this.#keep(`/v1/kv/${name}`, this.#may(name, "keys:write"));
  }

  async #counters(): Promise<void> {
    for (const key of counterNames) {
      const by = 1 + this.#variant(this.#may(key, "keys:read"));
      await this.#write("POST /batch", { operations: [{ add: { key, by } }] });
      this.#keep(`/v1/kv/${key}`, this.#may(key, "keys:write"));
    }
  }

  /** The second call is refused, so the gateway remembers the hidden number. Each verb shows that number. */
  async #limits(): Promise<void> {
    for (const name of this.#namesOf("limits")) {
      const cost = 2 + this.#variant(this.#grants.covers("limits", name));
      for (const _ of ["allowed", "refused"]) await this.#write(`POST /limits/${name}`, { limit: 3, per: day, cost });
      // `allowed` is false for the first limit and true for the second, until a permit is taken or given back.
      for (const limit of [cost, cost + 1])
        this.#keep(`/limits/${name}?limit=${limit}&per=${day}`, this.#may(name, "limits:write", "limits:reset"));
    }
  }

  async #locks(): Promise<void> {
    for (const name of this.#namesOf("locks")) {
      const secret = this.#secret(this.#may(name, "locks:read"));
      await this.#write(`POST /locks/${name}`, { ttl: day, owner: secret });
      await this.#write(`POST /elections/${name}`, { ttl: day, value: secret });
      for (const kind of ["locks", "elections"]) this.#keep(`/${kind}/${name}`, this.#may(name, "locks:write"));
    }
  }

  async #eventsAndDecisions(): Promise<void> {
    for (const name of this.#namesOf("events")) {
      await this.#write(`PUT /v1/event/fire/${name}`, this.#secret(this.#may(name, "events:read")));
    }
    for (const name of this.#namesOf("decisions").slice(3)) {
      await this.#write(`PUT /decisions/${name}`, this.#secret(this.#grants.covers("decisions", name)));
    }
    for (const name of sharedNames) this.#keep(`/decisions/${name}`, this.#may(name, "decisions:write"));
  }

  /** Each queue has a job that is done, one that is dead, one that runs, and one with a key that waits. */
  async #queues(): Promise<void> {
    for (const name of this.#namesOf("jobs")) {
      const data = this.#secret(this.#may(name, "jobs:read", "jobs:work"));
      const attempts = 5 + this.#variant(this.#may(name, "jobs:read", "jobs:manage"));
      await this.#write(`PUT /queues/${name}`, { lease: 3600, attempts });
      const ids: string[] = [];
      for (const key of ["done", "dead", "running", "k"]) {
        const { id } = await this.#write(`POST /queues/${name}/jobs`, { data, key });
        ids.push(String(id));
        if (key === "k") break;
        const { jobs } = await this.#write(`POST /queues/${name}/claims`, {});
        const [{ token }] = jobs as [{ readonly token: number }];
        const done = this.#secret(this.#may(name, "jobs:read"));
        if (key === "done") await this.#write("POST /attempts", { attempts: [{ id, token, done }] });
        const failed = { message: done, retry: false };
        if (key === "dead") await this.#write("POST /attempts", { attempts: [{ id, token, failed }] });
      }
      for (const id of ids) this.#keep(`/jobs/${id}`, this.#may(name, "jobs:work", "jobs:manage"));
      // Runs and schedules add and cancel jobs only in the queues with shared names.
      if (!sharedNames.some((one) => one === name)) this.#keep(`/queues/${name}`, this.#grants.covers("jobs", name));
    }
    const url = `https://localhost/${this.#secret(this.#may("c", "jobs:read", "jobs:manage"))}`;
    await this.#write("PUT /queues/c", { push: { url, headers: { authorization: this.#secret(false) } } });
    this.#keep("/queues/c", this.#may("c", "jobs:add", "jobs:manage"));
  }

  /** The workflow and the schedule of one name use the queue of another name. */
  async #workflowsAndSchedules(): Promise<void> {
    for (const [at, name] of sharedNames.entries()) {
      const queue = sharedNames[(at + 2) % sharedNames.length] ?? name;
      const [reads, manages] = [this.#may(name, "jobs:read"), this.#may(name, "jobs:manage")];
      const data = this.#secret(reads || this.#may(queue, "jobs:read", "jobs:work"));
      const changesJobs = this.#may(queue, "jobs:work", "jobs:manage");
      const gate = { event: "go", within: day + this.#variant(reads) };
      await this.#write(`PUT /workflows/${name}`, { steps: { work: { queue }, gate } });
      const run = await this.#write(`POST /workflows/${name}/runs`, { input: data, key: "k" });
      this.#keep(`/runs/${String(run["id"])}`, changesJobs || manages || this.#may(name, "jobs:work"));
      await this.#write(`PUT /schedules/${name}`, { every: day, job: { queue, data } });
      const job = await this.#write(`POST /schedules/${name}/start`, {});
      this.#keep(`/schedules/${name}`, manages);
      this.#keep(`/jobs/${String(job["id"])}`, changesJobs || (manages && this.#may(queue, "jobs:add")));
      const changesQueue = this.#may(queue, "jobs:add") || changesJobs || manages;
      this.#keep(`/queues/${queue}`, changesQueue);
      this.#keep(`/workflows/${name}`, changesJobs || this.#may(name, "jobs:add", "jobs:work", "jobs:manage"));
    }
  }

  /** The id of an instance is the same in both namespaces, also if the name of its service differs. */
  async #services(): Promise<void> {
    for (const [at, name] of this.#namesOf("services").entries()) {
      const [reads, writes] = [this.#may(name, "services:read"), this.#may(name, "services:write")];
      const [shown, credential] = [this.#secret(reads), this.#secret(reads && writes)];
      const [instance, address] = [`i${at}`, `192.0.2.${1 + this.#variant(reads)}`];
      const url = `https://localhost/${shown}?key=${credential}`;
      const request = { url, method: "POST", headers: { authorization: credential }, body: credential };
      const checks = [
        { kind: "ttl", ttl: day, status: "passing", output: shown, notes: shown },
        { kind: "http", interval: 3600, status: "passing", output: `POST ${url}`, ...request },
        { kind: "command", interval: 3600, status: "passing", args: ["check", credential] },
      ];
      await this.#write(`PUT /services/${name}/${instance}`, {
        ...{ address, port: 80, tags: [shown], meta: { colour: shown }, checks },
      });
      await this.#write("PUT /v1/agent/check/register", {
        ServiceID: instance,
        Name: `${instance}-up`,
        TTL: "24h",
        Status: "passing",
      });
      const failing = [{ kind: "plain", status: "critical", output: shown }];
      await this.#write(`PUT /services/${name}/down${at}`, { address, port: 80, checks: failing });
      this.#keep(`/services/${name}?health=any`, writes);
    }
  }

  /** The node `host-a` has the service `a`, and `host-b` has `b`. */
  async #nodes(): Promise<void> {
    for (const name of ["a", "b"]) {
      const [Node, shown] = [`host-${name}`, this.#secret(this.#may(name, "services:read"))];
      await this.#write("PUT /v1/catalog/register", {
        ...{ Node, Address: "192.0.2.9", NodeMeta: { colour: shown }, TaggedAddresses: { wan: `${shown}.example` } },
        Service: { ID: "i0", Service: name, Tags: [shown] },
        Checks: [
          { CheckID: "disk", Name: "disk", Status: "passing", Output: shown, Notes: shown },
          { CheckID: "ready", Name: "ready", ServiceID: "i0", Status: "passing", Output: shown },
        ],
      });
      const writesAll = this.#may(null, "services:write");
      this.#keep(`/v1/catalog/nodes?filter=${encodeURIComponent(`Node == "${Node}"`)}`, writesAll);
      this.#keep(`/v1/health/node/${Node}?filter=${encodeURIComponent('ServiceID == ""')}`, writesAll);
    }
  }
}
