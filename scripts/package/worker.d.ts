/**
 * The module `synod/worker`. Re-export all of it from your Worker's main module, and the default export too:
 *
 *   export * from "synod/worker";
 *   export { default } from "synod/worker";
 */
import type { DurableObject, WorkerEntrypoint } from "cloudflare:workers";
import type { Binding, HasHandlers, JobFailure, JobHandlers, ScheduleClient, Step } from "../../src/client/index.ts";

/**
 * The variables and bindings that Synod reads from the Worker's `env`. Further variables are listed in
 * docs/reference/worker-and-settings.md.
 */
export interface SynodBindings {
  /** The root token, which is the secret that may do everything. Upload it with `wrangler deploy --secrets-file`. */
  readonly SYNOD_TOKEN?: string;
  /** A second root token. Set it while your clients change from the old root token to a new one, so that both work. */
  readonly SYNOD_TOKEN_NEXT?: string;
  /** Whether Synod writes its audit log. The value `"false"` turns that log off. Default: `"true"`. */
  readonly SYNOD_AUDIT?: string;
  /**
   * The three or five regions in which new namespaces are stored, as Cloudflare's location hints separated by commas.
   * Changing the variable moves no existing data. Before you change it, read docs/operating/regions.md. Default:
   * `"wnam,enam,weur"`.
   */
  readonly SYNOD_REGIONS?: string;
  /**
   * The name of this deployment of Synod. A change keeps all data, but changes etcd's cluster id.
   * Default: `"synod"`.
   */
  readonly SYNOD_CLUSTER?: string;
  /**
   * The origins whose web pages may call Synod from a browser, separated by commas, or `*` for all origins. Pages of
   * other origins can only read the time.
   */
  readonly SYNOD_ORIGINS?: string;
  /**
   * `"true"` lets anyone read the time without a token, for example from a web page. The rate limit for each IP address
   * still applies. Default: `"false"`.
   */
  readonly SYNOD_PUBLIC_TIME?: string;
  /** The R2 bucket to which Synod writes scheduled backups. The Worker also needs a cron trigger to start them. */
  readonly BACKUPS?: R2Bucket;
  /** How long scheduled backups are kept, in days. Default: `"7"`. */
  readonly SYNOD_BACKUP_DAYS?: string;
  /**
   * A Durable Object binding for the class `Acceptor`. You can leave it out if your main module exports that class.
   * Default: the exported class.
   */
  readonly ACCEPTOR?: DurableObjectNamespace;
  /**
   * A Durable Object binding for the class `Replica`. You can leave it out if your main module exports that class.
   * Default: the exported class.
   */
  readonly REPLICA?: DurableObjectNamespace;
  /**
   * A Durable Object binding for the class `Clock`. You can leave it out if your main module exports that class.
   * Default: the exported class.
   */
  readonly CLOCK?: DurableObjectNamespace;
  /**
   * A Durable Object binding for the class `Checker`. You can leave it out if your main module exports that class.
   * Default: the exported class.
   */
  readonly CHECKER?: DurableObjectNamespace;
}

/** The `ctx` of a Worker's handler, or `c.executionCtx` in Hono. */
export interface SynodContext {
  waitUntil(promise: Promise<unknown>): void;
  readonly exports?: unknown;
}

/** The `env` of a Worker's handler. It need not contain any of Synod's variables. */
export type Environment = SynodBindings | object;

/**
 * The Durable Object that votes on writes for one region. A write succeeds once the acceptors of most regions have
 * stored it. Export the class from your main module under this name.
 */
export declare class Acceptor extends DurableObject<SynodBindings> {}
/** The Durable Object that runs health checks. Export the class from your main module under this name. */
export declare class Checker extends DurableObject<SynodBindings> {}
/** The Durable Object that serves the time of one region. Export the class from your main module under this name. */
export declare class Clock extends DurableObject<SynodBindings> {}
/**
 * The Durable Object that holds one region's copy of a namespace's data. Export the class from your main module under
 * this name.
 */
export declare class Replica extends DurableObject<SynodBindings> {}

/**
 * Writes a backup of each changed namespace to the R2 bucket `BACKUPS`, and deletes old backups. If your Worker has its
 * own handler for cron triggers, call this function from that handler.
 */
export declare function scheduled(controller: ScheduledController, env: Environment, ctx: SynodContext): Promise<void>;

/**
 * The default export is a complete Worker, which serves Synod's HTTP API and writes scheduled backups. Re-export it
 * from a Worker that contains only Synod.
 */
declare const handler: {
  readonly scheduled: typeof scheduled;
  readonly fetch: (request: Request, env: Environment, ctx: SynodContext) => Promise<Response> | Response;
};
export default handler;

/**
 * Serves Synod's HTTP API and console below a path of your Worker. Call it from your `fetch` handler. Requests to that
 * API need a token, unlike those of a client that uses `local`.
 * @param prefix The path, such as `/synod`.
 * @returns The response from Synod, or null if the request's path is not below the prefix. If the result is null,
 * handle the request yourself.
 */
export declare function under(
  prefix: string,
  request: Request,
  env: Environment,
  ctx: SynodContext,
): Promise<Response> | Response | null;

/**
 * Connects a client to the Synod that runs inside the same Worker, as in `new Synod(local(env, ctx))`. The client needs
 * no token, and has all permissions. Create a new client for each request that your Worker handles.
 * @example
 * ```ts
 * import { local } from "synod/worker";
 * export * from "synod/worker"; // Synod's Durable Objects
 * export default {
 *   async fetch(request: Request, env: Cloudflare.Env, ctx: ExecutionContext) {
 *     const synod = new Synod(local(env, ctx), { near: request });
 *     return Response.json(await synod.add("visits", 1));
 *   },
 * };
 * ```
 */
export declare function local(
  env: Environment,
  ctx: SynodContext,
): { readonly fetch: (url: string, init?: RequestInit) => Promise<Response> };

export interface JobsOptions<Env> {
  /**
   * The namespaces whose jobs the handlers run. Each entry is a name, or a pattern such as `tenant-*`. Default:
   * `["default"]`.
   */
  readonly namespaces?: readonly string[];
  /**
   * Set this option if Synod runs as a separate Worker. Your function must return the service binding to that Worker,
   * and an API token with the permission `jobs:work` on the queues. Default: the Synod inside this Worker.
   */
  readonly synod?: (env: Env) => { readonly binding: Binding; readonly token?: string | undefined };
  /**
   * The library calls and awaits this function each time that an attempt to run a job fails. Use it to report errors.
   * Default: the failure is logged with `console.error`.
   */
  readonly onFailure?: ((failure: JobFailure, env: Env) => unknown) | undefined;
}

/** A workflow in the option `workflows` of `jobs`. */
export interface DeclaredWorkflow<Queue extends string = string> {
  /** The steps by name, as for `workflow.put`. The `queue` of a step must have a handler. */
  readonly steps: Readonly<Record<string, Step & { readonly queue?: Queue }>>;
  /** A run fails if it has not ended this many seconds after its start. Default: no deadline. */
  readonly deadline?: number | undefined;
}

/** A schedule in the option `schedules` of `jobs`. It has the settings of `schedule.put`. */
export type DeclaredSchedule<Queue extends string = string, Name extends string = string> = Parameters<
  ScheduleClient["put"]
>[0] & {
  /** The job that the schedule adds. Its queue must have a handler. Default: none, so `run` is required. */
  readonly job?: { readonly queue: Queue };
  /** The run that the schedule starts. Its workflow must be declared. Default: none, so `job` is required. */
  readonly run?: { readonly workflow: Name };
};

/** Like `NoInfer`, which TypeScript has only from 5.4 on. */
export type Fixed<Name> = [Name][Name extends unknown ? 0 : never];

/** The options of `jobs` that declare workflows and schedules. Synod stores them, and follows each deployment. */
export interface DeclaredPlans<Queue extends string = string, Name extends string = string> {
  /** The workflows by name. Runs that have started keep their steps when you change a workflow. Default: none. */
  readonly workflows?: Readonly<Record<Name, DeclaredWorkflow<Fixed<Queue>>>> | undefined;
  /** The schedules by name. A schedule stops when you remove it from this object. Default: none. */
  readonly schedules?: Readonly<Record<string, DeclaredSchedule<Fixed<Queue>, Fixed<Name>>>> | undefined;
}

/**
 * Runs jobs in this Worker. Export the result from your main module under the name `Jobs`, as in
 * `export const Jobs = jobs({ mail: async (job, env) => sendMail(env, job.data) })`.
 * @param handlers An object with one property for each queue, named after the queue. The value is the function that
 * runs the queue's jobs, or an object with that function in `handler` and with settings for the queue. By default, up
 * to 6 jobs of a queue run at once. The setting `concurrency` changes that number.
 * @example
 * ```ts
 * import type { RunningJob } from "synod";
 * import { jobs } from "synod/worker";
 * export const Jobs = jobs({ greet: async (job: RunningJob<{ name: string }>) => `Hello, ${job.data.name}` });
 * ```
 */
export declare function jobs<Env = Cloudflare.Env, Handlers = Record<string, unknown>, Name extends string = string>(
  handlers: Handlers & JobHandlers<Env>,
  options?: JobsOptions<Env> & DeclaredPlans<Extract<keyof Handlers, string>, Name>,
): (new (ctx: ExecutionContext, env: Env) => WorkerEntrypoint<Env>) & HasHandlers<Handlers>;
