/** J1 to J4 in the responses: everything that producers and workers received agrees with the history of the jobs. */
import { isDeepStrictEqual } from "node:util";
import { jobId, type JobName } from "../../../src/store/jobs/storage/keys.ts";
import { isStopping } from "../../../src/store/jobs/storage/record.ts";
import { claimOf, json, listOf } from "../actors/api/answers.ts";
import type { ApiCall, ApiDriver } from "../actors/api/driver.ts";
import { violated } from "../violated.ts";
import type { JobHistory } from "./job-history.ts";
import { attemptName, claimedIn, queues } from "./queue-clients.ts";

/** A waiting claim of a healthy cluster notices a ready job within this time. */
const noticeMs = 2_500;

export class QueueAnswers {
  readonly #history: JobHistory;
  readonly #api: ApiDriver;
  readonly #healthyFrom: number;
  /** The attempts that some worker has received. */
  readonly #received = new Set<string>();

  constructor(history: JobHistory, api: ApiDriver, healthyFrom: number) {
    this.#history = history;
    this.#api = api;
    this.#healthyFrom = healthyFrom;
  }

  check(call: ApiCall): void {
    const { path } = call.sent;
    if (path.endsWith("/jobs")) this.#added(call);
    if (path === "/kv/guarded" && call.status === 412) this.#api.driver.world.count("job-write-fenced");
    if (/^\/queues\/.*\/retry$/.test(path) && (call.status === 200 || call.status === 202)) this.#retried(call);
    if (call.status !== 200) return;
    if (path.endsWith("/claims") || path === "/attempts") this.#claimed(call);
    if (path === "/attempts" && claimedIn(call.body).length > 0) this.#api.driver.world.count("job-claimed-by-report");
    if (path === "/queues/open/claims") this.#missedNothing(call);
    if (path === "/attempts") this.#reported(call);
  }

  #added(call: ApiCall): void {
    if (claimOf(call).type === "unknown") this.#api.driver.world.count("job-add-unknown");
    const sent = listOf(json(call.sent.body)["jobs"]).map(json);
    for (const [at, { id, status }] of listOf(json(call.body)["results"]).map(json).entries()) {
      this.#api.driver.world.count(`job-added-${String(status)}`);
      const [first] = this.#history.jobs.get(String(id)) ?? [];
      if (first === undefined || first.key !== sent[at]?.["key"] || status === 422)
        violated("J3", `${String(id)} was answered with ${String(status)}, and is not the job that was sent`);
      if (Math.max(0, first.readyAt - first.logTime) !== Number(sent[at]?.["delay"]) * 1000)
        violated("J4", `the delay of ${first.id} does not follow log time`);
    }
  }

  #retried({ sent, status, requestedAt, returnedAt }: ApiCall): void {
    this.#api.driver.world.count("jobs-retried-in-bulk");
    for (const versions of this.#history.jobs.values()) {
      const since = versions[versions.findLastIndex(({ state }) => state !== "dead") + 1];
      if (since === undefined || this.#history.deletions.has(since.id)) continue;
      // J38: a job that has lost its key before its turn stays dead.
      const lostKeyAt = versions.find(({ lostKey }) => lostKey !== null)?.chosenAt ?? Infinity;
      if (lostKeyAt < Infinity && (status === 202 || lostKeyAt <= Number(returnedAt))) continue;
      if (sent.path === `/queues/${since.queue}/retry` && since.chosenAt < requestedAt)
        violated("J13", `${since.id} stayed dead after a bulk retry`);
    }
  }

  #claimed(call: ApiCall): void {
    for (const job of claimedIn(call.body)) {
      const name = attemptName(job);
      const stored = this.#history.at(job.id, job.token);
      if (this.#received.has(name)) violated("J1", `two workers received ${name}`);
      this.#received.add(name);
      if (stored?.token !== job.token || stored.worker !== call.client || stored.attempts !== job.attempt)
        violated("J1", `${call.client} received ${name}, which the log did not give to it`);
      if (!isDeepStrictEqual(job.checkpoint, JSON.parse(stored.checkpoint ?? "null")))
        violated("J3", `${name} came without its checkpoint`);
      if (stored.key?.startsWith("#") === true && json(job.data)["key"] !== stored.key)
        violated("J3", `${name} came without its data`);
    }
  }

  /**
   * In a queue without limits, a claim must not miss a job that is ready throughout, or wait long while one is ready.
   */
  #missedNothing({ client, body, requestedAt, returnedAt }: ApiCall): void {
    const isEmpty = claimedIn(body).length === 0;
    const { clocks } = this.#api.driver.cluster.swarm;
    const knowsTime = requestedAt > this.#healthyFrom && clocks !== "wild" && clocks !== "set-back";
    for (const versions of this.#history.jobs.values()) {
      for (const [at, { id, queue, state, readyAt, chosenAt, revision, waitsFor }] of versions.entries()) {
        if (queue !== "open" || state !== "waiting" || returnedAt === null) continue;
        // J38: the command that ends the earlier job of its key makes it ready.
        if (waitsFor !== null && this.#history.at(jobId(queue, waitsFor as JobName), revision)?.state === "running")
          continue;
        const leftAt = versions[at + 1]?.chosenAt ?? Infinity;
        if (isEmpty && readyAt === 0 && chosenAt < requestedAt && leftAt > returnedAt)
          violated("J4", `${client} got no job although ${id} was ready`);
        const waitedMs = Math.min(leftAt, returnedAt) - Math.max(chosenAt, readyAt, requestedAt);
        if (knowsTime && waitedMs > noticeMs) violated("J4", `${client} waited ${waitedMs} ms while ${id} was ready`);
      }
    }
  }

  #reported(call: ApiCall): void {
    const revision = Number(call.headers.get("synod-revision"));
    const results = listOf(json(call.body)["results"]).map(json);
    for (const [at, report] of listOf(json(call.sent.body)["attempts"]).map(json).entries()) {
      const [id, token, isTaken] = [String(report["id"]), Number(report["token"]), results[at]?.["status"] === 200];
      // The revision is that of the claim, by which a job that has failed may run again.
      const ended = isTaken && "claim" in json(call.sent.body) ? this.#lastOfAttempt(id, token, revision) : revision;
      const job = this.#history.at(id, ended);
      const isValid = this.#history.isValid(id, token, ended);
      const told = `${JSON.stringify(report)} was answered with ${JSON.stringify(results[at])} at revision ${revision}`;
      this.#api.driver.world.count(isTaken ? "job-report-taken" : "job-report-lost");
      if (isTaken ? job?.token !== token : isValid) violated("J1", told);
      const isResult = job?.state === "done" && job.result === JSON.stringify(report["done"]);
      // A repeated result is refused once the queue has deleted its job.
      const isGone = !isTaken && (this.#history.deletions.get(id)?.after ?? Infinity) < revision;
      if ("done" in report && isTaken !== isResult && !isGone) violated("J2", told);
      if (isTaken && isValid !== "checkpoint" in report) violated("J1", told);
      if (!isTaken || !("checkpoint" in report) || job === undefined) continue;
      if (isStopping(job) !== (results[at]?.["cancel"] === true)) violated("J37", told);
      if (isStopping(job)) this.#api.driver.world.count("job-told-to-stop");
      this.#renewed(id, revision);
    }
  }

  #lastOfAttempt(id: string, token: number, atMost: number): number {
    return this.#history.jobs.get(id)?.findLast((one) => one.token === token && one.revision <= atMost)?.revision ?? 0;
  }

  /** A renewal that was confirmed keeps the attempt for a whole lease. Each one here changes the checkpoint. */
  #renewed(id: string, revision: number): void {
    const renewed = this.#history.at(id, revision);
    const ended = this.#history.jobs.get(id)?.find((one) => one.revision > revision && one.state !== "running");
    const error = ended?.errors.at(-1);
    if (renewed === undefined || error?.message.startsWith("lease-expired") !== true) return;
    const { clocks } = this.#api.driver.cluster.swarm;
    if (isDeepStrictEqual(renewed.errors, ended?.errors) || clocks === "wild" || clocks === "set-back") return;
    this.#api.driver.world.count("job-lease-checked");
    if (error.at - renewed.logTime < (queues[renewed.queue]?.lease ?? 0) * 1000)
      violated("J3", `the lease of ${id} ended ${error.at - renewed.logTime} ms after a renewal`);
  }
}
