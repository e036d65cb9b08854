/** A deployment with many namespaces on virtual time, its bucket, and its cron runs. */
import { createHash } from "node:crypto";
import { expect, onTestFinished, vi } from "vitest";
import type { RequestContext } from "../../../workers/context.ts";
import { cronRun } from "../../../workers/features/backup/cron-run.ts";
import type { ScheduledRun } from "../../../workers/features/backup/schedule.ts";
import { readSummary, type RunSummary } from "../../../workers/features/backup/summary.ts";
import { addNamespace } from "../../../workers/features/tokens/namespaces.ts";
import { systemContext } from "../../../workers/replica-client/system.ts";
import { Deployment } from "../../unit/workers/features/regions/deployment.ts";
import { Bucket, SynchronousGzip } from "./bucket.ts";

export const day = 86_400_000;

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
  readonly bucket = new Bucket(async (ms) => this.deployment.sleep(ms));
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
