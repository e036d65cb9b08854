/**
 * The methods for jobs, queues, schedules, workflows and runs. `Synod` has them, and so has a lock or a leadership, whose
 * writes are refused when it is lost.
 */
import { jobQueue } from "./job-queue.ts";
import type { EnqueueOptions, JobQueue } from "./job-queue.ts";
import { elementsOf } from "./methods.ts";
import { schedule } from "./schedule.ts";
import type { Schedule } from "./schedule.ts";
import { run, workflow } from "./workflow.ts";
import type { Run, Workflow } from "./workflow.ts";
import type {
  JobAddedJson,
  JobChangedJson,
  JobJson,
  QueuePageJson,
  SchedulePageJson,
  WorkflowVersionJson,
} from "../json-types.ts";
import { Store } from "../keys/store.ts";
import type { CallOptions } from "../keys/store.ts";
import { callRules, checkOptions, is, refuseOptions } from "../options.ts";
import type { Released } from "../released.ts";
import { exchange, resource, resourceAt } from "../transport/resource.ts";
import type { Resource, WaitOptions } from "../transport/resource.ts";
import { segment } from "../transport/transport.ts";
import type { Fence, Transport } from "../transport/transport.ts";

export interface Added extends JobAddedJson {
  /** False: the queue already had this job. */
  readonly created: boolean;
}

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

export class JobsClient extends Store {
  readonly #transport: Transport;
  readonly #fence: Fence | undefined;

  /** @internal */
  constructor(transport: Transport, fence?: Fence) {
    super(transport, fence);
    this.#transport = transport;
    this.#fence = fence;
  }

  /** Adds a job to a queue. @returns its id, also if the queue already has this job under the same `key`. */
  async enqueue(queue: string, data: unknown, given: EnqueueOptions & CallOptions = {}): Promise<Added> {
    checkOptions("enqueue", given, enqueueRules);
    const { signal, ...options } = given;
    const path = `/queues/${segment(queue, "the queue's name")}/jobs`;
    const limits = { fence: this.#fence, signal };
    const { status, json } = await exchange(this.#transport, "POST", path, { ...options, data }, limits);
    return { ...(json as JobAddedJson), created: status === 201 };
  }

  /** A job with its `state` and `result`. */
  async job(id: string, options?: WaitOptions): Promise<JobShown> {
    checkOptions("job", options, { ...callRules, wait: is.integer(0, 60) });
    return this.#resource("job", id)("GET", "", options);
  }

  /** Cancels a job. Its worker's signal aborts with the next renewal. `force`: the job ends without waiting for that. */
  async cancelJob(
    id: string,
    options?: CallOptions & { readonly force?: boolean | undefined },
  ): Promise<JobChangedJson> {
    checkOptions("cancelJob", options, { ...callRules, force: is.boolean });
    return this.#resource("job", id)("DELETE", options?.force === true ? "?force=true" : "", options);
  }

  /** Runs a dead or cancelled job again. */
  async retryJob(id: string, options?: CallOptions): Promise<JobChangedJson> {
    checkOptions("retryJob", options, callRules);
    return this.#resource("job", id)("POST", "/retry", options);
  }

  queue(name: string, options?: never): JobQueue {
    return jobQueue(this.#resource("queue", name, options));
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

  schedule(name: string, options?: never): Schedule {
    return schedule(this.#resource("schedule", name, options));
  }

  workflow(name: string, options?: never): Workflow {
    return workflow(this.#resource("workflow", name, options), (id) => this.run(id));
  }

  /** A run of a workflow that has been started. */
  run(id: string, options?: never): Run {
    return run(this.#resource("run", id, options), id);
  }

  #resource(kind: string, name: string, options?: never): Resource {
    refuseOptions(kind, options);
    return resource(this.#transport, kind, name, this.#fence);
  }
}
