/**
 * The service that receives the pushed jobs of the simulation, and J9, J28 and J29 for what it has seen. It fails, hangs, refuses
 * its secret and asks for pauses. The production code turns its responses into reports.
 */
import { jobId } from "../../../src/store/jobs/storage/keys.ts";
import { defaultSettings } from "../../../src/store/jobs/storage/record.ts";
import { limits } from "../../../src/support/limits.ts";
import { freshIdentity } from "../../../workers/http/identity.ts";
import { reportOf } from "../../../workers/features/jobs/push.ts";
import type { ApiDriver } from "../actors/api/driver.ts";
import type { PushTarget } from "../nodes/sim-pusher.ts";
import { RandomStream } from "../../support/random-stream.ts";
import { violated } from "../violated.ts";
import type { World } from "../world.ts";
import type { JobHistory } from "./job-history.ts";
import { attemptName, pushQueue, queues } from "./queue-clients.ts";

const retryAfterSeconds = 4;

export class SimulatedTarget {
  /** While false, every job succeeds at once. */
  isFaulty = true;
  readonly #world: World;
  readonly #rng: RandomStream;
  readonly #received: { readonly id: string; readonly token: number }[] = [];
  #refusesUntil = 0;

  constructor(world: World, seed: number) {
    this.#world = world;
    this.#rng = new RandomStream(seed + 2 ** 29);
  }

  readonly deliver: PushTarget = async (_, { queue, job, record }, stop) => {
    const attempt = { id: jobId(queue, job), token: record.token };
    this.#received.push(attempt);
    // The longest request needs renewals of its lease.
    const ms = this.isFaulty ? this.#rng.pick([5, 50, 500, 500, 7_000]) : 5;
    await new Promise<void>((resolve) => {
      this.#world.after(ms, () => resolve(this.#world.stir()));
      stop.addEventListener("abort", () => resolve());
    });
    return stop.aborted ? { type: "released" } : reportOf(this.#respond(attemptName(attempt)));
  };

  #respond(by: string): Response {
    const [rng, { now }] = [this.#rng, this.#world];
    const done = new Response(JSON.stringify({ by }));
    if (!this.isFaulty) return done;
    if (rng.chance(0.05)) this.#refusesUntil = now + 8_000;
    if (now < this.#refusesUntil) return new Response(null, { status: 401 });
    if (rng.chance(0.1)) return new Response(null, { status: 429, headers: { "retry-after": `${retryAfterSeconds}` } });
    return rng.chance(0.2) ? new Response("final", { status: rng.pick([400, 500, 500]) }) : done;
  }

  check(history: JobHistory): void {
    const names = new Set<string>();
    for (const attempt of this.#received) {
      const [name, claimed] = [attemptName(attempt), history.at(attempt.id, attempt.token)];
      if (names.has(name)) violated("J9", `${name} was pushed twice`);
      if (claimed?.token !== attempt.token || claimed.worker?.startsWith("push/") !== true)
        violated("J9", `${name} was pushed without a claim`);
      names.add(name);
      this.#world.count("job-pushed");
    }
    this.#checkPauses(history);
  }

  #checkPauses({ versions }: JobHistory): void {
    let pausedUntil = 0;
    let [acceptedToken, recoveredToken] = [0, 0];
    /** The message of each refusal, by job and revision. */
    const refusals = new Map<string, string>();
    for (const { id, queue, state, token, revision, logTime, errors, refusedAt, backoffUntil } of versions) {
      if (queue !== pushQueue) continue;
      // A pause that has doubled holds for its whole length.
      pausedUntil = Math.max(pausedUntil, backoffUntil);
      if (state === "running" && token === revision && logTime < pausedUntil)
        violated("J28", `${id} was claimed ${pausedUntil - logTime} ms before the end of a pause`);
      const { at = 0, message = "" } = errors.at(-1) ?? {};
      if (state === "done") acceptedToken = Math.max(acceptedToken, token);
      if (state === "done" && refusedAt > recoveredToken) recoveredToken = token;
      // J29: since its last outage the target has refused this job in the same way, and then accepted another one.
      const isRepeated = refusedAt > recoveredToken && refusals.get(`${id} ${refusedAt}`) === message;
      const mayBeAlone = isRepeated && acceptedToken > refusedAt;
      if (state === "dead" && message.includes("HTTP 401") && !mayBeAlone)
        violated("J28", `${id} died of a wrong secret`);
      if (at !== logTime || !/HTTP (401|429)/.test(message) || state === "running" || state === "done") continue;
      this.#world.count("push-refused");
      if (mayBeAlone) continue;
      refusals.set(`${id} ${revision}`, message);
      // A refusal during a pause need not extend it.
      const firstMs = logTime < pausedUntil ? 0 : limits.jobs.pushPauseFirstMs;
      pausedUntil = Math.max(pausedUntil, at + (message.includes("HTTP 429") ? retryAfterSeconds * 1000 : firstMs));
    }
  }
}

/** The route would send a real request to the URL, so this writes the command to a replica. */
export async function setPushUrl({ driver }: ApiDriver): Promise<void> {
  const { lease = 0, attempts = 0, concurrency = null } = queues[pushQueue] ?? {};
  const push = { url: "http://127.0.0.1/never-called", headers: {}, timeoutMs: 60_000 };
  const settings = { ...defaultSettings, leaseMs: lease * 1000, attempts, concurrency, push };
  const operation = { type: "jobs", command: { type: "configure", queue: pushQueue, settings } } as const;
  const request = { type: "write", ...freshIdentity(driver.world.random), operation } as const;
  for (let isSet = false; !isSet; await driver.pause(500)) {
    const replica = driver.cluster.replica(driver.world.pick(driver.regions));
    replica.ask(request, (reply) => (isSet ||= reply?.type === "outcome"));
  }
}
