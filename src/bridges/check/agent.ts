/**
 * The loops of `synod check`: one follows the list of health checks, one runs each check, and one reports results. Only
 * one report is sent at a time, so results arrive in order. Keeps nothing on disk: a restart reads the list again.
 */
import { SynodError } from "../../client/error.ts";
import { moment, msSince, pause } from "../../client/lifetime/limited.ts";
import { LongPoll, waitInQuery } from "../../client/transport/long-poll.ts";
import { backOff, segment, type Transport } from "../../client/transport/transport.ts";
import { hasHiddenValue } from "../../support/text/hidden-values.ts";
import { limits } from "../../support/limits.ts";
import { watchStalls } from "../../support/checks/stalls.ts";
import type { Verdict } from "../../support/checks/check-progress.ts";
import type { Check, Result } from "./model.ts";
import { Progress } from "./progress.ts";

export interface AgentOptions {
  readonly node: string;
  /** Only the checks of instances with these addresses are run. Empty: all checks of the node. */
  readonly addresses: readonly string[];
  readonly run: (check: Check, stop: AbortSignal) => Promise<Result>;
  readonly log: (line: string) => void;
}

interface Listed {
  /** Null if the list has not changed since the requested revision. */
  readonly checks: readonly Check[] | null;
  readonly revision: number;
}

/** How long Synod may hold the long poll for the list of checks. Proxies keep an idle connection for longer. */
const waitSeconds = 50;
/** How often the whole list of checks is read. A long poll may miss that Synod's data was replaced. */
const wholeListMs = 300_000;
/** How long a report waits for the results of other checks. Also the shortest pause between two reads of the list. */
const gatherMs = 200;

const keyOf = ({ instance, id, version }: Check): string => JSON.stringify([instance, id, version]);

function after(ms: number, then: () => void): () => void {
  const timer = setTimeout(then, ms);
  return () => clearTimeout(timer);
}

export class Agent {
  readonly #transport: Transport;
  readonly #options: AgentOptions;
  readonly #path: string;
  readonly #running = new Map<string, { readonly progress: Progress; readonly stop: AbortController }>();
  /** Aborts when Synod refuses a result because its check is outdated. The whole list of checks is then read again. */
  #outdated = new AbortController();
  #isReporting = false;
  /** The last logged line about the list of checks, and about results. The same line is not logged twice in a row. */
  readonly #logged = new Map<string, string>();

  constructor(transport: Transport, options: AgentOptions) {
    this.#transport = transport;
    this.#options = options;
    this.#path = `/nodes/${segment(options.node, "the node's name")}`;
  }

  /**
   * Runs until the transport is closed.
   * @throws {SynodError} if Synod refuses the first request, or the namespace is deleted.
   */
  async run(): Promise<void> {
    try {
      await this.#followList().catch(unlessClosed);
    } finally {
      for (const { stop } of this.#running.values()) stop.abort();
    }
  }

  async #followList(): Promise<never> {
    let since: number | null = null;
    let listedAt: number | null = null;
    for (let failures = 0; ;) {
      if (this.#outdated.signal.aborted || performance.now() - (listedAt ?? 0) > wholeListMs) since = null;
      this.#outdated = new AbortController();
      try {
        const { checks, revision }: Listed = await this.#list(since);
        [since, failures] = [revision, 0];
        if (checks !== null) {
          listedAt = performance.now();
          this.#adopt(checks);
        }
      } catch (error) {
        if (error === this.#outdated.signal.reason) continue;
        if (!SynodError.is(error) || error.code === "closed" || (listedAt === null && !isTemporary(error))) throw error;
        if (error.code === "namespace-deleted") throw error;
        [since, failures] = [null, failures + 1];
        this.#logChange("list", `the list of checks cannot be read, trying again: ${error.message}`);
      }
      await this.#pause(gatherMs + backOff(failures));
    }
  }

  async #list(since: number | null): Promise<Listed> {
    const query = this.#options.addresses.map((address) => `address=${encodeURIComponent(address)}`);
    if (since !== null) query.push(`since=${since}`);
    const path = `${this.#path}/checks?${query.join("&")}`;
    const poll = new LongPoll(waitSeconds, this.#transport.timeoutMs);
    const waiting = { ...poll.request(waitInQuery(path)), signal: this.#outdated.signal };
    const { json } = await this.#transport.send({
      method: "GET",
      path,
      repeatable: "reads",
      // A network error is not retried here. Synod may come back with other data, so the whole list is read next.
      final: ["network"],
      ...(since === null ? {} : waiting),
    });
    return json as Listed;
  }

  /** Starts the new checks, and stops the checks that are no longer listed. Unchanged checks keep their progress. */
  #adopt(all: readonly Check[]): void {
    const checks = all.filter((check) => !hasHiddenValue(check));
    const listed = new Map(checks.map((check) => [keyOf(check), check]));
    for (const [key, { progress, stop }] of this.#running) {
      if (listed.delete(key)) progress.forgetStored();
      else {
        stop.abort();
        this.#running.delete(key);
      }
    }
    for (const [key, check] of listed) {
      const [progress, stop] = [new Progress(check), new AbortController()];
      this.#running.set(key, { progress, stop });
      this.#repeat(progress, stop.signal).catch((error: unknown) => stop.signal.aborted || unlessClosed(error));
    }
    const none = "no checks yet. The output of a check that is not called names the flags that find it";
    const running = `running ${checks.length} check${checks.length === 1 ? "" : "s"}`;
    const skipped = all.length - checks.length;
    const why =
      skipped === 0 ? "" : `; ${skipped} not run, because the API token lacks services:write on their services`;
    this.#logChange("list", all.length === 0 ? none : running + why);
  }

  async #repeat(progress: Progress, stop: AbortSignal): Promise<never> {
    const { check } = progress;
    const intervalMs = check.interval * 1000;
    for (;;) {
      const startedAt = performance.now();
      const result = await this.#observe(check, stop);
      if (progress.ran(result, performance.now())) {
        // The output comes from the service. Quotes keep its control characters out of the log.
        const output = JSON.stringify(result.output.slice(0, 200));
        this.#options.log(`${check.id} of ${check.instance ?? "the node"} is ${progress.unsent?.status}: ${output}`);
      }
      if (progress.isDue && !this.#isReporting) this.#reportAll().catch(unlessClosed);
      // Checks with the same interval run at the same moments, and so share their reports. Timers may fire early.
      const nextAt = (Math.floor((startedAt + gatherMs) / intervalMs) + 1) * intervalMs;
      await this.#pause(Math.max(0, nextAt - performance.now()), stop);
    }
  }

  /** Runs a check. S7: a failure is rerun if this process was stalled meanwhile, since the service may be healthy. */
  async #observe(check: Check, stop: AbortSignal): Promise<Result> {
    for (let repeats = 0; ; repeats += 1) {
      const began = moment();
      const hasStalled = watchStalls({ clock: () => msSince(began), after }, check.timeout * 1000);
      const result = await this.#options.run(check, stop);
      const counts = !hasStalled() || result.status !== "critical" || repeats === limits.services.checkRepeats;
      stop.throwIfAborted();
      if (counts) return result;
    }
  }

  async #reportAll(): Promise<void> {
    this.#isReporting = true;
    for (let failures = 0; this.#isReporting;) {
      await this.#pause(gatherMs + backOff(failures));
      const unsent = [...this.#running.values()].map(({ progress }) => progress).filter((one) => one.unsent !== null);
      let isStored = true;
      while (unsent.length > 0)
        isStored = (await this.#report(unsent.splice(0, limits.services.hostResults))) && isStored;
      failures = isStored ? 0 : failures + 1;
      this.#isReporting = [...this.#running.values()].some(({ progress }) => progress.isDue);
    }
  }

  /** @returns whether Synod has stored all results. */
  async #report(all: readonly Progress[]): Promise<boolean> {
    const reports = all.map(({ unsent }) => unsent);
    const results = all.map((one) => one.result);
    const sentAt = performance.now();
    const answers = await this.#send(results);
    for (const [at, progress] of all.entries()) {
      const report = reports[at] ?? null;
      if (answers[at]?.status === 200 && report !== null) progress.stored(report, sentAt, answers[at].failure);
      else progress.notStored();
    }
    if (answers.some(({ status }) => status === 404)) this.#outdated.abort();
    const failure = answers.find(({ status }) => status !== 200 && status !== 404)?.problem?.detail;
    if (failure !== undefined) this.#logChange("results", `results cannot be reported, trying again: ${failure}`);
    else if (this.#logged.has("results")) this.#logChange("results", "results are reported again");
    return answers.every(({ status }) => status === 200);
  }

  async #send(results: readonly object[]): Promise<readonly Stored[]> {
    try {
      const { json } = await this.#transport.send({
        method: "POST",
        path: `${this.#path}/results`,
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ results }),
        // No retry of this request: the next report carries newer results.
        repeatable: "never",
        final: ["network", "no-quorum"],
      });
      return (json as { readonly results: readonly Stored[] }).results;
    } catch (error) {
      if (!SynodError.is(error) || error.code === "closed") throw error;
      return [{ status: 0, problem: { detail: error.message } }];
    }
  }

  async #pause(ms: number, stop?: AbortSignal): Promise<void> {
    return pause(ms, this.#transport.lifetime, stop);
  }

  #logChange(subject: "list" | "results", line: string): void {
    if (this.#logged.get(subject) !== line) this.#options.log(line);
    this.#logged.set(subject, line);
  }
}

/** Synod's answer to one result. */
interface Stored {
  readonly status: number;
  readonly problem?: { readonly detail: string };
  readonly failure?: Verdict;
}

/** Every network error counts as temporary, even a host name that does not resolve: the host may be starting. */
const isTemporary = ({ code, retryable, status }: SynodError): boolean =>
  retryable || code === "network" || status >= 500;

function unlessClosed(error: unknown): void {
  if (!SynodError.is(error, "closed")) throw error;
}
