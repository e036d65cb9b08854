/**
 * Owns the two parts of a replica that call users' code: the `Pusher`, which delivers jobs, and the `DefinitionKeeper`,
 * which stores the workflows and schedules that the code declares (its "definitions"). Only the replica's Durable
 * Object calls this file. Each outgoing call first waits for a turn, which keeps the invocation within the platform's
 * limits (W2).
 */
import { limits } from "../../../../src/support/limits.ts";
import type { ClientReply, ClientRequest } from "../../../../src/replica/messages.ts";
import { codeVersion, ownJobs } from "../../../adapters/handler-sources.ts";
import type { HandlerSource } from "../../../adapters/port.ts";
import { platformRandom } from "../../../adapters/random.ts";
import { transportOf } from "../../../adapters/transport.ts";
import type { Bindings } from "../../../bindings.ts";
import { configOf, replicaIdentityOf } from "../../../config.ts";
import { declarationsOf } from "../../../features/jobs/declarations.ts";
import { deliver, deliverToHandler } from "../../../features/jobs/push.ts";
import { regionsBefore } from "../../../features/jobs/routes/definitions/changes.ts";
import { definitionsOf } from "../../../features/jobs/routes/definitions/declared.ts";
import { allowedIn } from "../../../features/services/checkers.ts";
import { DefinitionKeeper } from "./definition-keeper.ts";
import { Pusher, type Handlers } from "./pusher.ts";
import type { ReplicaExecutor, Running } from "../replica-executor.ts";

/** What the Durable Object provides. */
export interface JobsPlatform {
  readonly env: Bindings;
  readonly running: Running;
  readonly executor: ReplicaExecutor;
  /** The Workers that have handlers of jobs: this Worker itself, and bound ones. */
  readonly sources: readonly HandlerSource[];
  readonly after: (ms: number, then: () => void) => () => void;
  /** Sends a request to this replica, as a client would. */
  readonly ask: (request: ClientRequest) => Promise<ClientReply>;
  /** Keeps the object alive until the work has ended. */
  readonly afterwards: (work: Promise<unknown>) => void;
}

export class JobsHost {
  readonly #platform: JobsPlatform;
  /** Exists before the first step, because it must notice every write: any write may come from newer code. */
  readonly definitionKeeper: DefinitionKeeper;
  #pusher: Pusher | null = null;

  constructor(platform: JobsPlatform) {
    this.#platform = platform;
    this.definitionKeeper = newDefinitionKeeper(platform);
  }

  /** Null until there may be a job to push. */
  get pusher(): Pusher | null {
    return this.#pusher;
  }

  /** @param expectedQueues the queues in which the next batch of the log may create jobs (J82). */
  onStepped(expectedQueues: readonly string[]): void {
    if (this.#mayHaveJobsToPush() || expectedQueues.length > 0) {
      this.#pusher ??= newPusher(this.#platform);
      this.#pusher.reportAndClaim(expectedQueues);
    }
    if (this.#mayHaveDefinitions()) this.definitionKeeper.checkIfDue();
  }

  /** A job is pushed to a handler, or to a URL. The store has a timer for the jobs of the second kind. */
  #mayHaveJobsToPush(): boolean {
    const { sources, running } = this.#platform;
    return sources.length > 0 || running.store.firstTimer("pushTimers") < Infinity;
  }

  #mayHaveDefinitions(): boolean {
    const { sources, env, running } = this.#platform;
    if (sources.length > 0) return true;

    // If Synod runs inside a user's Worker, any deployment may bring the first handlers.
    const isInUsersWorker = "SYNOD_OWN_JOBS" in env;
    if (isInUsersWorker) return true;

    // A stored schedule may come from handlers that are gone, and must then stop.
    return running.store.firstTimer("scheduleTimers") < Infinity;
  }
}

/** Whether a newer core has taken this one's place, as after the rows were deleted for a restore (M23). */
const isReplaced = ({ running, executor }: JobsPlatform): boolean => running.core !== executor.running?.core;

/** True if all handlers are in this Worker. They then change only with a deployment, which restarts the object. */
const hasOnlyOwnCode = ({ sources }: JobsPlatform): boolean => sources.every(({ name }) => name === ownJobs);

function newPusher(platform: JobsPlatform): Pusher {
  const { env, executor, after } = platform;
  const { core, store, row, memory } = platform.running;
  const { namespace, region } = row;

  return new Pusher({
    namespace,
    region,
    handlers: platform.sources.length === 0 ? undefined : handlersOf(platform),
    store,
    memory,
    random: platformRandom,
    now: () => Date.now(),
    logNow: () => core.logNow ?? Math.max(Date.now(), store.logTime),
    hasLeft: () => core.hasLeft || isReplaced(platform),
    follows: () => (core.leaderFor(region) ?? region) !== region,
    // The pusher is called at the end of a step. The promise delays its request until that step has returned.
    ask: async (request) => Promise.resolve(request).then(platform.ask),
    deliver: async (push, job, stop) => {
      await executor.invocation.fetchTurn();
      return deliver(push, job, allowedIn(configOf(env)), stop, after);
    },
    after,
    alarmIn: (ms) => executor.setAlarm(Date.now() + ms),
    afterwards: platform.afterwards,
  });
}

function handlersOf(platform: JobsPlatform): Handlers {
  const { executor, sources, after } = platform;
  const { store, row } = platform.running;
  const { invocation } = executor;

  return {
    store,
    orRestart: (write) => executor.runOrRestart("note-attempts", write),
    codeVersion,
    validMs: hasOnlyOwnCode(platform) ? Infinity : limits.jobs.declarationsMs,
    declarations: async () => {
      // Each source gets one call.
      await Promise.all(sources.map(async () => invocation.handlerTurn()));
      return declarationsOf(sources, row.namespace, after);
    },
    deliver: async (source, job, stop) => {
      const hops = await invocation.handlerTurn();
      const update = await deliverToHandler(source, job, hops, stop, after);
      if (update !== "limit") return update;

      // The platform has refused the call. The job is claimed again in a new invocation.
      invocation.refused();
      return { type: "released" };
    },
  };
}

/**
 * Only one region may write the definitions, so that two versions of the code do not overwrite each other. The regions
 * have a fixed order. A later region asks the earlier ones to check the definitions, and writes only if none answers
 * (J63).
 */
function newDefinitionKeeper(platform: JobsPlatform): DefinitionKeeper {
  const { executor, sources, after } = platform;
  const { store, row } = platform.running;
  const { namespace } = row;
  const { invocation } = executor;

  return new DefinitionKeeper({
    namespace,
    store,
    random: platformRandom,
    codeVersion,
    isOwnCode: hasOnlyOwnCode(platform),
    earlierRegions: () => (isReplaced(platform) ? null : earlierRegions(platform)),
    // The other replica calls the handlers' Worker, so this call counts like a call of a handler.
    askToCheck: async (region) => {
      const [transport, hops] = [transportOf(platform, after), await invocation.handlerTurn()];
      const reply = await transport.call(
        "replica-plans",
        { namespace, region },
        String(hops),
        limits.jobs.definitionsWaitMs,
      );
      return reply !== null;
    },
    definitions: async () => {
      await Promise.all(sources.map(async () => invocation.handlerTurn()));
      return definitionsOf(sources, { namespace, after, clock: () => Date.now() });
    },
    now: () => Date.now(),
    ask: platform.ask,
    alarmAt: (time) => executor.setAlarm(time),
    afterwards: platform.afterwards,
  });
}

/** @returns the regions before this one in that order, or null if this region has no replica of the namespace. */
function earlierRegions({ env, running: { core, row } }: JobsPlatform): readonly string[] | null {
  // The configuration lists the current regions and the former ones. Until the core has found its acceptor set, the
  // namespace may be in any of these lists.
  const { namespace, region } = row;
  const lists = core.regions === null ? replicaIdentityOf(configOf(env), namespace, region).lists : [core.regions];
  const candidates = lists.filter((list) => list.includes(region)).map((list) => regionsBefore(region, list));

  // In doubt this replica assumes its earliest place, so that it begins a check. That check finds the set, and looks at
  // the order again before it writes.
  return candidates.toSorted((a, b) => a.length - b.length)[0] ?? null;
}
