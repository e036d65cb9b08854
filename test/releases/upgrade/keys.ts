/**
 * Writes, overwrites and deletes keys, and reads them at every region. Each key has one writer, which knows the revision
 * of each write. A read names its revision, so exactly one value is right, also for a local read.
 */
import { randomInt } from "node:crypto";
import { listIn, numberIn, textIn } from "../recorded/json.ts";
import { expectStatus, isFinal, Violation, type Caller, type Reply } from "./caller.ts";
import type { Deployment, Region } from "./deployment.ts";
import type { Workload } from "./load.ts";

interface Write {
  readonly revision: number;
  /** Null: deleted. */
  readonly value: string | null;
}

interface Read extends Write {
  readonly key: string;
  readonly by: string;
}

/** Values of this size are stored apart from their keys. */
const largeBytes = 5_000;

const brief = (value: string | null): string => value?.trim() ?? "nothing";

export class Keys implements Workload {
  readonly clients = [this.#writer("a"), this.#writer("b"), async (): Promise<void> => this.#readOne()];
  readonly #caller: Caller;
  readonly #deployment: Deployment;
  /** The acknowledged writes of each key, oldest first. */
  readonly #writes = new Map<string, Write[]>();
  readonly #reads: Read[] = [];

  constructor(caller: Caller, deployment: Deployment) {
    this.#caller = caller;
    this.#deployment = deployment;
  }

  #writer(name: string): () => Promise<void> {
    let round = 0;
    return async () => {
      round += 1;
      const value = `${name}${round}`;
      await this.#write(`keys/${name}/${round}`, round % 4 === 0 ? value.padEnd(largeBytes) : value);
      // Older keys change too. A replica with stale rows still has their former values.
      if (round % 2 === 0) await this.#write(`keys/${name}/${round / 2}`, round % 6 === 0 ? null : value);
    };
  }

  async #write(key: string, value: string | null): Promise<void> {
    const reply = await (value === null
      ? this.#caller.write(`DELETE /kv/${key}`)
      : this.#caller.write(`PUT /kv/${key}`, value));
    const before = this.#writes.get(key) ?? [];
    const { revision } = expectStatus(reply, `a write of ${key}`, before.length === 0 ? 201 : 200);
    this.#writes.set(key, [...before, { revision, value }]);
  }

  async #readOne(): Promise<void> {
    const { running } = this.#deployment;
    const key = [...this.#writes.keys()][randomInt(this.#writes.size + 1) - 1];
    const region = running[randomInt(running.length + 1) - 1];
    if (key === undefined || region === undefined) return;
    const acknowledged = this.#writes.get(key)?.at(-1)?.revision ?? 0;
    for (const consistency of ["local", "linearizable"]) {
      const reply = await this.#caller.once(region, `GET /kv/${key}?consistency=${consistency}`);
      if (!isFinal(reply)) continue;
      const { status, text, revision } = expectStatus(reply, `a read of ${key}`, 200, 404);
      const by = `${reply.region} (${consistency})`;
      if (consistency === "linearizable" && revision < acknowledged) {
        throw new Violation(`${by} read ${key} at revision ${revision}, after ${acknowledged} was acknowledged`);
      }
      this.#reads.push({ key, revision, value: status === 200 ? text : null, by });
    }
  }

  #faultOf({ key, revision, value, by }: Read): readonly string[] {
    const right = this.#writes.get(key)?.findLast((write) => write.revision <= revision)?.value ?? null;
    return value === right ? [] : [`${by} has ${brief(value)} for ${key} at revision ${revision}, not ${brief(right)}`];
  }

  /** Waits until the region's own replica answers with the newest revision. */
  async readAt(region: Region, path: string): Promise<Reply> {
    const { revision } = await this.#caller.send("GET /kv/none");
    return this.#caller.until(`the replica in ${region} answers`, async () => {
      // A replica that is behind catches up for a linearizable read.
      await this.#caller.once(region, "GET /kv/none");
      const reply = await this.#caller.once(region, `GET ${path}&consistency=local`);
      return reply.status === 200 && reply.region === region && reply.revision >= revision && reply;
    });
  }

  /** Lists all keys at the region's replica. No client may be running. @returns what is wrong. */
  async #faultsIn(region: Region): Promise<readonly string[]> {
    const values = new Map<string, string>();
    for (let cursor = ""; cursor !== "missing";) {
      const { json } = await this.readAt(region, `/kv?prefix=keys/&limit=500${cursor && `&cursor=${cursor}`}`);
      for (const entry of listIn(json, "keys")) values.set(textIn(entry, "key"), textIn(entry, "value"));
      cursor = textIn(json, "cursor");
    }
    const revision = numberIn((await this.readAt(region, "/kv?limit=1")).json, "revision");
    const keys = new Set([...this.#writes.keys(), ...values.keys()]);
    return [...keys].flatMap((key) => this.#faultOf({ key, revision, value: values.get(key) ?? null, by: region }));
  }

  async audit(): Promise<string> {
    const faults = this.#reads.flatMap((read) => this.#faultOf(read));
    for (const region of this.#deployment.running) faults.push(...(await this.#faultsIn(region)));
    if (faults.length > 0) throw new Violation(`${faults.length} wrong values:\n${faults.slice(0, 5).join("\n")}`);
    return `${[...this.#writes.values()].flat().length} writes, ${this.#reads.length} reads`;
  }
}
