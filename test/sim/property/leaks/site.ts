/** One namespace behind the real gateway: a store, acceptors for decisions, and the timers that a leader would run. */
import { dueSchedules } from "../../../../src/planning/due-schedules.ts";
import type { JobCommand } from "../../../../src/store/jobs/commands.ts";
import type { RequestContext } from "../../../../workers/context.ts";
import { summaryOf, writeSummary } from "../../../../workers/features/backup/summary.ts";
import { AcceptorObjects } from "../../../support/acceptor-objects.ts";
import { Gateway, type Client } from "../../../support/gateway/permissions.ts";
import { answerStatus } from "../../../support/gateway/status.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { SEMANTICS } from "../../../../src/store/shared/semantics.ts";

/** A method with a path, then the body and the headers. */
export type Sent = readonly [line: string, body?: object | string | undefined, headers?: Record<string, string>];

export interface Received {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** One character for each byte. */
  readonly text: string;
}

/** A stream is read for this long, in virtual time. */
const streamMs = 300;

/** The gateway calls a new push URL once. No request may leave the process. @returns a function that restores `fetch`. */
export function answerFetches(): () => void {
  const original = globalThis.fetch;
  globalThis.fetch = async () => new Response(null, { status: 204 });
  return () => {
    globalThis.fetch = original;
  };
}

export class Site extends Gateway {
  #requests = 0;

  constructor() {
    super();
    answerStatus(this);
    const { store, context } = this;
    const acceptors = new AcceptorObjects();
    store.driver.semantics = SEMANTICS;
    store.endsLeases = true;
    const call: RequestContext["transport"]["call"] = async (port, ...rest) => {
      // No health check is run.
      if (port === "checker") return "{}";
      return port === "acceptor" ? acceptors.transport(port, ...rest) : context.transport.call(port, ...rest);
    };
    this.context = { ...context, config: { ...context.config, checkPrivate: true }, transport: { call } };
  }

  /** Stores the summary of a scheduled run, which no token of these tests may see. */
  async recordRun(postponed: string[]): Promise<void> {
    this.env = { BACKUPS: {} };
    const run = { written: [], unchanged: [], failed: [], damaged: [], postponed };
    await writeSummary(this.context, summaryOf(this.context, run, 0));
  }

  async exchange(client: Client, [line, body, headers = {}]: Sent): Promise<Received> {
    // Random ids of the gateway must not depend on how many numbers earlier requests have drawn.
    this.#requests += 1;
    this.context = { ...this.context, random: seededRandom(1 + this.#requests) };
    const response = await client.open(line, body === undefined ? { headers } : { body, headers });
    const isStream = /\/(watch|observe|events|keepalive)(\?|$)/.test(line) && response.ok && response.body !== null;
    const bytes = isStream ? await this.#beginningOf(response.body) : Buffer.from(await response.arrayBuffer());
    return { status: response.status, headers: Object.fromEntries(response.headers), text: bytes.toString("latin1") };
  }

  async #beginningOf(body: ReadableStream<Uint8Array>): Promise<Buffer> {
    const [reader, chunks] = [body.getReader(), [] as Uint8Array[]];
    const ended = this.store.pass(streamMs).then(async () => reader.cancel());
    for (let step = await reader.read(); !step.done; step = await reader.read()) chunks.push(step.value);
    await ended;
    return Buffer.concat(chunks);
  }

  /** Lets time pass, and then fires schedules, continues runs and tends queues. Leases end with the next request. */
  async runTimers(ms: number): Promise<void> {
    await this.store.pass(ms);
    const { driver, now } = this.store;
    const commands = dueSchedules(driver.store, now).map((command): JobCommand => ({ type: "schedule", command }));
    if (driver.store.firstTimer("runTimers") <= now) commands.push({ type: "run", command: { type: "wake" } });
    if (driver.store.firstTimer("queueTimers") <= now) commands.push({ type: "queue", command: { type: "tend" } });
    for (const command of commands) this.store.do({ type: "jobs", command });
  }
}
