/**
 * The methods for jobs, queues, schedules, workflows and runs. `Synod`, `Lock` and `Seat` (a won election) inherit
 * them. A write through a `Lock` or a `Seat` is refused once the lock or leadership is lost.
 */
import { traceMethods } from "../call-site.ts";
import type { JobData, QueueName, Unchecked } from "./typed-queues.ts";
import { enqueueThrough, type Added, type Enqueue } from "./enqueue.ts";
import { jobQueue, type EnqueueOptions, type QueueClient } from "./job-queue.ts";
import { elementsOf } from "./methods.ts";
import { schedule, type ScheduleClient } from "./schedule.ts";
import { run, workflow, type Run, type WorkflowClient } from "./workflow.ts";
import type { JobChangedJson, JobJson, QueuePageJson, SchedulePageJson, WorkflowVersionJson } from "../json-types.ts";
import { Store, type CallOptions } from "../keys/store.ts";
import { callRules, is, knownOptions, orDigits, type CallbackIndex } from "../options.ts";
import type { Released } from "../released.ts";
import { resource, resourceAt, type Resource, type WaitOptions } from "../transport/resource.ts";
import type { Fence, Transport } from "../transport/transport.ts";

export type { Added };

export interface JobShown extends Released<JobJson, "id" | "state" | "attempts"> {}

const enqueueRules = {
  ...callRules,
  key: is.string,
  onConflict: is.oneOf("keep", "replace"),
  group: is.string,
  priority: is.integer(0),
  delay: is.integer(0),
  attempts: is.integer(1),
};

/** @internal A registered symbol, because the modules `synod` and `synod/worker` each have a copy of this class. */
export const transportKey: unique symbol = Symbol.for("synod.transport");

/** `Jobs` is the type of the handlers. If it is given, the compiler checks the names of queues and the data of jobs. */
export class JobsClient<Jobs = Unchecked> extends Store {
  static {
    traceMethods(this.prototype);
  }

  readonly #transport: Transport;
  readonly #fence: Fence | undefined;
  readonly #enqueue: Enqueue;

  /** @internal */
  constructor(transport: Transport, fence?: Fence) {
    super(transport, fence);
    this.#transport = transport;
    this.#fence = fence;
    this.#enqueue = enqueueThrough(transport, fence);
  }

  /** @internal */
  get [transportKey](): Transport {
    return this.#transport;
  }

  /** Adds a job to a queue. @returns its id, also if the queue already has this job under the same `key`. */
  async enqueue<Queue extends QueueName<Jobs>>(
    queue: Queue,
    data: JobData<Jobs, Queue>,
    given?: EnqueueOptions & CallOptions,
  ): Promise<Added> {
    return this.#enqueue(queue, data, knownOptions("enqueue", given, enqueueRules));
  }

  /** A job with its `state` and `result`. */
  async job(id: string, given?: WaitOptions): Promise<JobShown> {
    const options = knownOptions("job", given, { ...callRules, wait: orDigits(is.integer(0, 60)) });
    return this.#resource("job", id)("GET", "", options);
  }

  /**
   * Cancels a job. If the job is running, its signal aborts at the worker's next renewal. With `force`, the job ends at
   * once, without waiting for the worker.
   */
  async cancelJob(id: string, given?: CallOptions & { readonly force?: boolean | undefined }): Promise<JobChangedJson> {
    const options = knownOptions("cancelJob", given, { ...callRules, force: is.boolean });
    return this.#resource("job", id)("DELETE", options?.force === true ? "?force=true" : "", options);
  }

  /** Runs a dead or cancelled job again. */
  async retryJob(id: string, given?: CallOptions): Promise<JobChangedJson> {
    const options = knownOptions("retryJob", given, callRules);
    return this.#resource("job", id)("POST", "/retry", options);
  }

  queue<Queue extends QueueName<Jobs>>(name: Queue, _index?: CallbackIndex): QueueClient<JobData<Jobs, Queue>> {
    return jobQueue(this.#resource("queue", name)) as QueueClient<JobData<Jobs, Queue>>;
  }

  queues(options?: CallOptions): AsyncGenerator<QueuePageJson["queues"][number], void> {
    return elementsOf(resourceAt(this.#transport, "/queues"), "?", "queues", options);
  }

  schedules(options?: CallOptions): AsyncGenerator<SchedulePageJson["schedules"][number], void> {
    return elementsOf(resourceAt(this.#transport, "/schedules"), "?", "schedules", options);
  }

  workflows(options?: CallOptions): AsyncGenerator<WorkflowVersionJson, void> {
    return elementsOf(resourceAt(this.#transport, "/workflows"), "?", "workflows", options);
  }

  schedule(name: string, _index?: CallbackIndex): ScheduleClient {
    return schedule(this.#resource("schedule", name));
  }

  workflow(name: string, _index?: CallbackIndex): WorkflowClient {
    return workflow(this.#resource("workflow", name), (id) => this.run(id));
  }

  /** A run of a workflow that has been started. */
  run(id: string, _index?: CallbackIndex): Run {
    return run(this.#resource("run", id), id);
  }

  #resource(kind: string, name: string): Resource {
    return resource(this.#transport, kind, name, this.#fence);
  }
}
