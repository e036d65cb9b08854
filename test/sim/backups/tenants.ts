/** A deployment with many namespaces on virtual time, its bucket, and its cron runs. */
import { createHash } from "node:crypto";
import { gzipSync } from "node:zlib";
import { expect, onTestFinished, vi } from "vitest";
import type { BackupPlace, WritableArchive } from "../../../src/backup/archive.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { cronRun } from "../../../workers/features/backup/cron-run.ts";
import type { ScheduledRun } from "../../../workers/features/backup/schedule.ts";
import { readSummary, type RunSummary } from "../../../workers/features/backup/summary.ts";
import { addNamespace } from "../../../workers/features/tokens/namespaces.ts";
import { systemContext } from "../../../workers/replica-client/system.ts";
import { Deployment } from "../../unit/workers/features/regions/deployment.ts";

export const day = 86_400_000;

/** Counts its calls as `BucketArchive` does. Each takes 100 ms. */
class Bucket implements WritableArchive {
  calls = 0;
  /** Is awaited while a file is read or written. */
  onTransfer: (namespace: string, bytes: number) => Promise<void> = async () => undefined;
  readonly files = new Map<string, Uint8Array<ArrayBuffer>>();
  readonly #deployment: Deployment;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
  }

  async namespaces(): Promise<readonly string[]> {
    return this.#folders("");
  }

  async names(namespace: string): Promise<readonly string[]> {
    return this.#folders(`${namespace}/`);
  }

  async read({ namespace, name }: BackupPlace, file: string): Promise<Uint8Array<ArrayBuffer> | null> {
    await this.#call();
    const bytes = this.files.get(`${namespace}/${name}/${file}`) ?? null;
    await this.onTransfer(namespace, bytes?.length ?? 0);
    return bytes;
  }

  async write({ namespace, name }: BackupPlace, file: string, bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    await this.#call();
    await this.onTransfer(namespace, bytes.length);
    this.files.set(`${namespace}/${name}/${file}`, bytes);
  }

  async remove({ namespace, name }: BackupPlace): Promise<void> {
    for (let call = 0; call < 3; call += 1) await this.#call();
    for (const key of this.files.keys()) if (key.startsWith(`${namespace}/${name}/`)) this.files.delete(key);
  }

  async #folders(prefix: string): Promise<readonly string[]> {
    await this.#call();
    const keys = [...this.files.keys()].filter((key) => key.startsWith(prefix));
    return [...new Set(keys.map((key) => key.slice(prefix.length, key.indexOf("/", prefix.length))))];
  }

  async #call(): Promise<void> {
    this.calls += 1;
    await this.#deployment.sleep(100);
  }
}

class SynchronousGzip extends TransformStream<Uint8Array, Uint8Array> {
  constructor() {
    const chunks: Uint8Array[] = [];
    super({
      transform: (chunk) => void chunks.push(chunk),
      flush: (output) => output.enqueue(gzipSync(Buffer.concat(chunks))),
    });
  }
}

/** Virtual time would run on while Node's thread pool hashes or compresses. */
function avoidThreadPool(): void {
  vi.stubGlobal("CompressionStream", SynchronousGzip);
  vi.spyOn(crypto.subtle, "digest").mockImplementation(async (_, data) => {
    const hash = createHash("sha256").update(data as Uint8Array);
    return Uint8Array.from(hash.digest()).buffer;
  });
}

export class Tenants {
  readonly deployment = new Deployment();
  readonly gateway = this.deployment.gateway("wnam");
  readonly bucket = new Bucket(this.deployment);
  readonly names: readonly string[];
  /** How far the clock of later runs is ahead of virtual time. */
  clockAheadMs = 0;

  private constructor(count: number) {
    this.names = Array.from({ length: count }, (_, at) => `t${String(at).padStart(2, "0")}`);
  }

  /** The namespaces `t00`, `t01` and so on, with one key each. */
  static async create(count: number): Promise<Tenants> {
    avoidThreadPool();
    vi.spyOn(console, "log").mockReturnValue();
    onTestFinished(() => void vi.unstubAllGlobals().restoreAllMocks());
    const tenants = new Tenants(count);
    for (const name of tenants.names) {
      await tenants.must(`PUT /ns/${name}/kv/k`, "v");
      await tenants.deployment.until(addNamespace(tenants.gateway.context, name));
    }
    return tenants;
  }

  /** @param line a method and a path. */
  async must(line: string, body: string | null = null): Promise<void> {
    const [method = "", path = ""] = line.split(" ");
    const request = new Request(`http://127.0.0.1${path}`, {
      method,
      body,
      headers: { "content-type": "application/json" },
    });
    const response = await this.gateway.fetch(request, { CHECKER: { idFromName: (): void => undefined } });
    expect(response.status, await response.text()).toBeLessThan(300);
  }

  /** Begins a cron run in a new gateway. */
  async start(subrequests = 10_000): Promise<ScheduledRun> {
    const gateway = systemContext(this.deployment.gateway("wnam").context);
    let objectCalls = 0;
    this.bucket.calls = 0;
    const call: RequestContext["transport"]["call"] = async (...sent) => {
      objectCalls += 1;
      return gateway.transport.call(...sent);
    };
    const callsLeft = (): number => subrequests - objectCalls - this.bucket.calls;
    const clock = (): number => gateway.clock() + this.clockAheadMs;
    const context = { ...gateway, config: { ...gateway.config, subrequests }, transport: { call }, callsLeft, clock };
    const run = await cronRun(context, this.bucket, 7 * day);
    expect(callsLeft(), "the run stays within its subrequests").toBeGreaterThanOrEqual(0);
    return run;
  }

  async run(subrequests?: number): Promise<ScheduledRun> {
    return this.deployment.until(this.start(subrequests));
  }

  async summary(): Promise<RunSummary> {
    return (await this.deployment.until(readSummary(this.gateway.context))) ?? expect.fail("the run left no summary");
  }
}
