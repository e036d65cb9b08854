/**
 * The module `synod/worker`. Re-export all of it from your Worker's main module, and the default export too:
 *
 *   export * from "synod/worker";
 *   export { default } from "synod/worker";
 */
import type { DurableObject, WorkerEntrypoint } from "cloudflare:workers";
import type { Binding, HasHandlers, JobFailure, JobHandlers } from "../../src/client/index.ts";

/**
 * The variables and bindings that Synod reads from the Worker's `env`. The manual's page on settings lists further
 * variables.
 */
export interface SynodBindings {
  /** The root token. Set it with `npx wrangler secret put SYNOD_TOKEN`. */
  readonly SYNOD_TOKEN?: string;
  /** A second root token, which is also valid while you move clients to a new token. */
  readonly SYNOD_TOKEN_NEXT?: string;
  /** The value `"false"` turns the audit log off. Default: `"true"`. */
  readonly SYNOD_AUDIT?: string;
  /**
   * Three or five of Cloudflare's location hints, separated by commas. New namespaces are stored in these regions.
   * Changing the variable does not move data, so follow the manual's page on regions to change it. Default:
   * `"wnam,enam,weur"`.
   */
  readonly SYNOD_REGIONS?: string;
  /** The name of the cluster. The name must never change after the first deployment. Default: `"synod"`. */
  readonly SYNOD_CLUSTER?: string;
  /** The origins whose web pages may read and write, separated by commas. */
  readonly SYNOD_ORIGINS?: string;
  /** The R2 bucket for scheduled backups. */
  readonly BACKUPS?: R2Bucket;
  /** How long scheduled backups are kept, in days. Default: `"7"`. */
  readonly SYNOD_BACKUP_DAYS?: string;
  /** A binding of the class `Acceptor`. Default: the class that the Worker exports. */
  readonly ACCEPTOR?: DurableObjectNamespace;
  /** A binding of the class `Replica`. Default: the class that the Worker exports. */
  readonly REPLICA?: DurableObjectNamespace;
  /** A binding of the class `Clock`. Default: the class that the Worker exports. */
  readonly CLOCK?: DurableObjectNamespace;
  /** A binding of the class `Checker`. Default: the class that the Worker exports. */
  readonly CHECKER?: DurableObjectNamespace;
}

/** The `ctx` of a Worker's handler, or `c.executionCtx` in Hono. */
export interface SynodContext {
  waitUntil(promise: Promise<unknown>): void;
  readonly exports?: unknown;
}

/** The `env` of a Worker's handler. It need not contain any of Synod's variables. */
type Environment = SynodBindings | object;

/** The Durable Object that votes on writes and stores them. Export the class from your main module under this name. */
export declare class Acceptor extends DurableObject<SynodBindings> {}
/** The Durable Object that runs health checks. Export the class from your main module under this name. */
export declare class Checker extends DurableObject<SynodBindings> {}
/** The Durable Object that serves the time of one region. Export the class from your main module under this name. */
export declare class Clock extends DurableObject<SynodBindings> {}
/**
 * The Durable Object that holds a copy of a namespace's data. Export the class from your main module under this name.
 */
export declare class Replica extends DurableObject<SynodBindings> {}

/**
 * Writes backups of all namespaces to the bucket `BACKUPS`. If your Worker has its own handler for cron triggers, call
 * this function from that handler.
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
 * Serves Synod's HTTP API and console below a path of your Worker. These requests need an API token.
 * @param prefix The path, such as `/synod`.
 * @returns The response, or null if the request's path is not below the prefix.
 */
export declare function under(
  prefix: string,
  request: Request,
  env: Environment,
  ctx: SynodContext,
): Promise<Response> | Response | null;

/**
 * Connects a client to the Synod that runs inside the same Worker: `new Synod(local(env, ctx))`. The client needs no
 * token, and has all permissions. Create a new client in each request.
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
   * If Synod runs as a separate Worker, this function returns the service binding to it and an API token that may work
   * on the queues. Default: the Synod inside this Worker.
   */
  readonly synod?: (env: Env) => { readonly binding: Binding; readonly token?: string | undefined };
  /**
   * The library calls this function after each failed attempt, and awaits it. Default: the failure is logged with
   * `console.error`.
   */
  readonly onFailure?: ((failure: JobFailure, env: Env) => unknown) | undefined;
}

/**
 * Runs jobs in this Worker. Export the result from your main module under the name `Jobs`:
 * `export const Jobs = jobs({ mail: async (job, env) => sendMail(env, job.data) })`.
 * @param handlers One member for each queue. A member is the queue's handler, or the queue's settings with a `handler`.
 * The setting `concurrency` is 6 by default.
 */
export declare function jobs<Env = Cloudflare.Env, Handlers = Record<string, unknown>>(
  handlers: Handlers & JobHandlers<Env>,
  options?: JobsOptions<Env>,
): (new (ctx: ExecutionContext, env: Env) => WorkerEntrypoint<Env>) & HasHandlers<Handlers>;
