/** A deployment with many tenants in virtual time, and its scheduled backups. */
import { DatabaseSync } from "node:sqlite";
import { gzipSync } from "node:zlib";
import type { WritableArchive } from "../../src/backup/archive.ts";
import { limits } from "../../src/support/limits.ts";
import { answerHttp, digestAtOnce } from "../../test/support/gateway/http.ts";
import { Deployment, first, type Call } from "../../test/unit/workers/features/regions/deployment.ts";
import type { RequestContext } from "../../workers/context.ts";
import { backUpAll, scheduledNamespaces, type ScheduledRun } from "../../workers/features/backup/schedule.ts";
import { addNamespace } from "../../workers/features/tokens/namespaces.ts";
import { systemContext } from "../../workers/replica-client/system.ts";
import { times } from "../run.ts";

/** The region of the run, and of all leaders. */
export const home = "wnam";
const hourMs = 3_600_000;
/** Cloudflare's limit of open calls to R2. */
const connections = 6;
/** Longer than the timeout of any call. */
const hangMs = 60_000;
/** The fourth hourly run deletes the backups of the first. */
const keptMs = 2.5 * hourMs;
const writers = 50;

export interface Conditions {
  readonly subrequests: number;
  readonly bucketMs: number;
  /** The time that an object needs to start. */
  readonly startMs: number;
  readonly hanging?: string | undefined;
  /** Called where the run holds the most memory: with a large reply, and while it compresses or reads a part. */
  readonly sample?: () => void;
}

export interface MeasuredRun extends ScheduledRun {
  readonly calls: number;
  readonly tookMs: number;
}

export class Tenants {
  readonly deployment = new Deployment();
  readonly #names: readonly string[];
  /** In SQLite, so that the stored backups are not on the heap. */
  readonly #files = new DatabaseSync(":memory:");

  constructor(count: number) {
    digestAtOnce();
    this.#names = times(count, (at) => `tenant-${at}`);
    this.#files.exec("CREATE TABLE files (namespace, name, file, bytes, PRIMARY KEY (namespace, name, file))");
  }

  /** Puts a value at each path of each tenant. */
  async put(paths: readonly string[], value: () => string): Promise<void> {
    const { context } = this.deployment.gateway(home);
    const writes = this.#names.flatMap((name) => paths.map((path) => ({ name, path }))).values();
    const writer = async (): Promise<void> => {
      for (const { name, path } of writes) {
        const request = new Request(`http://127.0.0.1/ns/${name}${path}`, { method: "PUT", body: value() });
        const { status, text } = await answerHttp(context, request);
        if (status >= 300) throw new Error(`${request.url}: ${text}`);
        if (path === paths[0]) await addNamespace(context, name);
      }
    };
    this.#setFate(() => 0);
    await this.deployment.until(Promise.all(times(writers, writer)));
  }

  /** Waits for the next full hour, and evicts all objects. */
  async sleep(): Promise<void> {
    await this.deployment.pass(hourMs - (this.deployment.now % hourMs));
    for (const region of first) this.deployment.restart(region);
  }

  /** One scheduled run in a new gateway. */
  async backUp(conditions: Conditions): Promise<MeasuredRun> {
    const { subrequests, bucketMs, sample } = conditions;
    const { deployment } = this;
    compressAtOnce(sample);
    this.#setFate(fateUnder(conditions, deployment));
    let calls = 0;
    const system = systemContext(deployment.gateway(home).context);
    const call: RequestContext["transport"]["call"] = async (...sent) => {
      calls += 1;
      const reply = await system.transport.call(...sent);
      if (reply !== null && reply.length > limits.backup.backupPageBytes / 2) sample?.();
      return reply;
    };
    const freeAt = times(connections, () => 0);
    const callBucket = async (): Promise<void> => {
      calls += 1;
      const endsAt = Math.max(deployment.now, freeAt.shift() ?? 0) + bucketMs;
      freeAt.push(endsAt);
      await deployment.sleep(endsAt - deployment.now);
    };
    const bucket = bucketIn(this.#files, callBucket, sample);
    const context = { ...system, transport: { call }, callsLeft: (): number => subrequests - calls };
    const began = deployment.now;
    const names = await deployment.until(scheduledNamespaces(context));
    const run = await deployment.until(backUpAll(context, bucket, names, keptMs));
    return { ...run, calls, tookMs: deployment.now - began };
  }

  #setFate(fate: Deployment["fate"]): void {
    this.deployment.fate = (call) => {
      // The record of the calls would keep every message in memory.
      this.deployment.calls.length = 0;
      return fate(call);
    };
  }
}

/** The first call of an object starts it. The objects of a hanging region neither reply nor call others. */
function fateUnder({ hanging, startMs }: Conditions, deployment: Deployment): Deployment["fate"] {
  const readyAt = new Map<string, number>();
  return ({ by, from, port, to }: Call) => {
    if (by !== "gateway" && from === hanging) return "lost";
    if (to.region === hanging) return hangMs;
    const object = `${port.startsWith("acceptor") ? "acceptor" : "replica"} ${to.namespace} ${to.region}`;
    const ready = readyAt.get(object) ?? deployment.now + startMs;
    readyAt.set(object, ready);
    return Math.max(0, ready - deployment.now);
  };
}

/** Makes as many calls as `BucketArchive` does. */
function bucketIn(files: DatabaseSync, call: () => Promise<void>, sample?: () => void): WritableArchive {
  const list = async (query: string, ...values: readonly string[]): Promise<readonly string[]> => {
    await call();
    return files
      .prepare(query)
      .all(...values)
      .map((row) => String(row["name"]));
  };
  return {
    namespaces: async () => list("SELECT DISTINCT namespace AS name FROM files"),
    names: async (namespace) => list("SELECT DISTINCT name FROM files WHERE namespace = ?", namespace),
    async read({ namespace, name }, file) {
      const query = "SELECT bytes FROM files WHERE namespace = ? AND name = ? AND file = ?";
      const row = files.prepare(query).get(namespace, name, file);
      await call();
      sample?.();
      return row === undefined ? null : (row["bytes"] as Uint8Array<ArrayBuffer>);
    },
    async write({ namespace, name }, file, bytes) {
      await call();
      files.prepare("INSERT OR REPLACE INTO files VALUES (?, ?, ?, ?)").run(namespace, name, file, bytes);
    },
    async remove({ namespace, name }) {
      for (let step = 0; step < 3; step += 1) await call();
      files.prepare("DELETE FROM files WHERE namespace = ? AND name = ?").run(namespace, name);
    },
  };
}

/** Compresses on this thread, because virtual time would pass while another thread works. */
function compressAtOnce(sample?: () => void): void {
  class Compression extends TransformStream<Uint8Array, Uint8Array> {
    constructor() {
      super({
        transform(chunk, controller) {
          controller.enqueue(gzipSync(chunk, { level: 1 }));
          sample?.();
        },
      });
    }
  }
  Object.defineProperty(globalThis, "CompressionStream", { configurable: true, value: Compression });
  // Node's own stream of a Blob waits for the event loop too.
  Object.defineProperty(Blob.prototype, "stream", {
    value(this: Blob) {
      return ReadableStream.from([this.bytes()]);
    },
  });
}
