/**
 * `synod doctor --measure`: times a proposal, a lookup and the time, warm and after silence, and then runs many jobs.
 * It begins no step that the session's time does not allow, so a slow deployment gives fewer samples.
 */
import { setTimeout as sleep } from "node:timers/promises";
import * as v from "valibot";
import { SynodError } from "../../client/error.ts";
import type { Transport } from "../../client/transport/transport.ts";
import { doctorNamespace } from "../../support/names/doctor-namespace.ts";
import { failed, ok, platformAdvice, warning, type Finding } from "./finding.ts";
import { jobQueuesOf, jobsMs, runJobs, type JobsResult } from "./job-load.ts";
import * as main from "./main-checks.ts";
import { isUnavailable, leftoverTtl, type DoctorSession, type RunCheck } from "./session.ts";
import type { ReportedStatus } from "./status.ts";
import type { DoctorTarget } from "./target-checks.ts";

/** The time for all steps, in ms. The rest of five minutes is for the last requests and the clean-up. */
export const measureMs = 265_000;
/** Cloudflare evicts a Durable Object after 10 s without a request, and a gateway forgets a token after 8 s. */
export const silenceSeconds = 30;
const warmRounds = 5;
const coldRounds = 2;
/** Node opens a second connection for a request that follows a response at once. This pause avoids that, in ms. */
const connectionFreeMs = 20;

export const mainJobs = ["proposal", "lookup", "time"] as const;
export type MainJob = (typeof mainJobs)[number];

export interface Sample {
  /** `clock` is one call from the gateway to the clock of `region`, as the gateway has timed it. */
  readonly of: MainJob | "clock";
  readonly state: "warm" | "cold";
  readonly region?: string;
  readonly ms: number;
  /** `ok`, `decided-earlier` or the code of an error. Only samples with `ok` enter the table. */
  readonly outcome: string;
}

/** Filled step by step, so that an interrupted run reports what it has. */
export interface Measurement {
  clocks?: main.Clocks;
  /** The data centre of each region's acceptor. */
  dataCentres?: Readonly<Record<string, string>>;
  readonly samples: Sample[];
  readonly jobs: JobsResult[];
}

export interface MeasureOptions {
  readonly target: DoctorTarget | null;
  readonly silenceMs: number;
  readonly onProgress: (step: string) => void;
}

export class Measurer {
  readonly measurement: Measurement = { samples: [], jobs: [] };
  readonly #session: DoctorSession;
  readonly #options: MeasureOptions;
  /** Sends the timed requests. Without a temporary token, they have the caller's. */
  #withToken: Transport | undefined;

  constructor(session: DoctorSession, options: MeasureOptions) {
    this.#session = session;
    this.#options = options;
  }

  async measure(status: ReportedStatus, run: RunCheck): Promise<void> {
    const { target, onProgress } = this.#options;
    const queues = jobQueuesOf(status, target);
    onProgress("preparing");
    if ((await run("preparation", async () => this.#prepare()))?.result !== "ok") return;
    await run("time", async () => this.#compareClocks());
    const token = await run("token", async () => this.#createToken());
    if (token === null || token.result === "failed") return;
    await run("samples", async () => this.#takeSamples(queues.length * jobsMs));
    for (const queue of queues) {
      if (this.#session.signal.aborted) return;
      onProgress(`jobs through ${queue.through}`);
      await run("jobs", async () => runJobs(this.#session, queue, (result) => this.measurement.jobs.push(result)));
    }
  }

  /** Two runs would keep each other's objects awake, and share a token and a queue. So a run first takes a key. */
  async #prepare(): Promise<Finding> {
    const lease = await this.#session.grant(leftoverTtl);
    try {
      const options = { headers: { "if-none-match": "*" }, repeatable: "once" } as const;
      await this.#session.send("PUT", `/kv/measuring?lease=${lease}`, this.#session.id, options);
    } catch (error) {
      if (!SynodError.is(error, "precondition-failed")) throw error;
      const advice = `Wait for its end. A run that was killed counts for ${leftoverTtl / 60} minutes.`;
      return failed("another synod doctor --measure is running", advice);
    }
    await main.registerInstance(this.#session);
    const { acceptors } = await this.#session.status();
    this.measurement.dataCentres = Object.fromEntries(
      acceptors.map((one) => [one.region, one.dataCentre ?? "unknown"]),
    );
    return ok("no other measurement is running");
  }

  async #compareClocks(): Promise<Finding> {
    this.measurement.clocks = await this.#session.ask(main.clocksSchema, "GET", "/time/regions");
    return main.judgeClocks(this.measurement.clocks);
  }

  /** The token has a fixed name. So it can be revoked although a response was lost, or its run was killed. */
  async #createToken(): Promise<Finding> {
    const session = this.#session;
    const name = "synod-doctor-measure";
    const ns = doctorNamespace(session.generation);
    const rules = [
      { ns, on: "decisions", may: ["write"] },
      { ns, on: "services", may: ["read"] },
    ];
    const expires = (this.measurement.clocks?.now ?? Date.now()) + leftoverTtl * 1000;
    try {
      await session.send("DELETE", `/tokens/${name}`).catch((error: unknown) => {
        if (!SynodError.is(error, "token-not-found")) throw error;
      });
      // Ctrl-C does not abort this request, because the revocation could then overtake it.
      const options = { repeatable: "never", signal: undefined } as const;
      const { secret } = await session.create(`/tokens/${name}`, async () =>
        session.ask(v.object({ secret: v.string() }), "POST", "/tokens", { name, rules, expires }, options),
      );
      this.#withToken = session.connect(secret);
      return ok("the timed requests have a temporary API token");
    } catch (error) {
      if (!SynodError.is(error) || !isUnavailable(error)) throw error;
      return warning(
        `no temporary API token was created (${error.code}), so the timed requests have SYNOD_TOKEN`,
        "For a temporary token, use the root token and a current version of Synod.",
      );
    }
  }

  /** @param reservedMs the time that the jobs need afterwards. */
  async #takeSamples(reservedMs: number): Promise<Finding> {
    const { silenceMs, onProgress } = this.#options;
    const { samples, clocks } = this.measurement;
    const hasTimeFor = (ms: number): boolean => this.#session.within(Infinity) > ms;
    const inRounds = (rounds: number): readonly MainJob[] => Array.from({ length: rounds }, () => mainJobs).flat();
    onProgress("warm requests");
    for (const job of inRounds(warmRounds)) if (hasTimeFor(0)) await this.#timeJob(job, "warm");
    const coldJobs = inRounds(coldRounds);
    for (const [at, job] of coldJobs.entries()) {
      // Each main job gets one sample before any time is reserved.
      if (!hasTimeFor(silenceMs + (at < mainJobs.length ? 0 : reservedMs))) break;
      onProgress(`${silenceMs / 1000} s of silence before a cold ${job} (${at + 1} of ${coldJobs.length})`);
      await sleep(silenceMs, undefined, { signal: this.#session.signal });
      await this.#session.openConnection();
      await this.#timeJob(job, "cold");
      // No main job calls a region's clock, so the clocks are still asleep.
      await Promise.all((clocks?.regions ?? []).map(async ({ region }) => this.#timeClock(region)));
    }
    const failures = samples.filter(({ outcome }) => outcome !== "ok" && outcome !== "decided-earlier");
    if (failures.length === 0) return ok(`${samples.length} requests were timed`);
    const kinds = new Set(
      failures.map(({ of, region, outcome }) => `${of}${region ? ` in ${region}` : ""} (${outcome})`),
    );
    return failed(`${failures.length} of ${samples.length} requests failed: ${[...kinds].join(", ")}`, platformAdvice);
  }

  async #timeJob(job: MainJob, state: Sample["state"]): Promise<void> {
    await sleep(connectionFreeMs);
    const startedAt = performance.now();
    const outcome = await this.#request(job).catch((error: unknown) => this.#codeOf(error));
    this.measurement.samples.push({ of: job, state, ms: Math.round(performance.now() - startedAt), outcome });
  }

  /** @returns the sample's outcome. */
  async #request(job: MainJob): Promise<string> {
    const session = this.#session;
    const options = { through: this.#withToken };
    if (job === "proposal") {
      const { value } = await session.ask(
        main.decisionSchema,
        "PUT",
        main.drawDecisionPath("measure"),
        session.id,
        options,
      );
      return value === session.id ? "ok" : "decided-earlier";
    }
    await session.send("GET", job === "lookup" ? main.servicePath : "/time", undefined, options);
    return "ok";
  }

  async #timeClock(region: string): Promise<void> {
    const schema = v.object({ hop: v.object({ t1: v.number(), t4: v.number() }) });
    // A second attempt would find the clock awake.
    const options = { through: this.#withToken, final: ["clock-unreachable"] } as const;
    const result = await this.#session.ask(schema, "GET", `/time?region=${region}`, undefined, options).then(
      ({ hop }) => ({ ms: hop.t4 - hop.t1, outcome: "ok" }),
      (error: unknown) => ({ ms: 0, outcome: this.#codeOf(error) }),
    );
    this.measurement.samples.push({ of: "clock", state: "cold", region, ...result });
  }

  #codeOf(error: unknown): string {
    if (SynodError.is(error) && !this.#session.signal.aborted) return error.code;
    throw error;
  }
}
