/**
 * The module `synod/worker`. Re-export all of it from your Worker's main module, and the default export too:
 *
 *   export * from "synod/worker";
 *   export { default } from "synod/worker";
 */
import type { DurableObject, WorkerEntrypoint } from "cloudflare:workers";
import type { Binding, HasHandlers, JobFailure, JobHandlers } from "../../src/client/index.ts";

/** The variables and bindings that Synod reads. All have defaults but the token. */
export interface SynodBindings {
  /** The root token: `npx wrangler secret put SYNOD_TOKEN`. */
  readonly SYNOD_TOKEN?: string;
  /** A second root token, while clients change from one to the other. */
  readonly SYNOD_TOKEN_NEXT?: string;
  /** "false" turns the audit log off. */
  readonly SYNOD_AUDIT?: string;
  /** Three or five location hints. Default: `wnam,enam,weur`. Change it later only as `synod regions` says. */
  readonly SYNOD_REGIONS?: string;
  /** The cluster's name. Default: `synod`. Cannot change later. */
  readonly SYNOD_CLUSTER?: string;
  /** Origins whose web pages may read and write, separated by commas. */
  readonly SYNOD_ORIGINS?: string;
  /** The bucket for scheduled backups. */
  readonly BACKUPS?: R2Bucket;
  /** For how many days backups are kept. Default: 7. */
  readonly SYNOD_BACKUP_DAYS?: string;
  readonly ACCEPTOR?: DurableObjectNamespace;
  readonly REPLICA?: DurableObjectNamespace;
  readonly CLOCK?: DurableObjectNamespace;
  readonly CHECKER?: DurableObjectNamespace;
}

/** The `ctx` of a handler, or `c.executionCtx` in Hono. */
export interface SynodContext {
  waitUntil(promise: Promise<unknown>): void;
  readonly exports?: unknown;
}

/** The `env` of a handler. It may have none of Synod's variables. */
type Environment = SynodBindings | object;

export declare class Acceptor extends DurableObject<SynodBindings> {}
export declare class Checker extends DurableObject<SynodBindings> {}
export declare class Clock extends DurableObject<SynodBindings> {}
export declare class Replica extends DurableObject<SynodBindings> {}

/** Writes backups of all namespaces to `BACKUPS`. Call it from your own handler of a cron trigger, if you have one. */
export declare function scheduled(controller: ScheduledController, env: Environment, ctx: SynodContext): Promise<void>;

declare const handler: {
  readonly scheduled: typeof scheduled;
  readonly fetch: (request: Request, env: Environment, ctx: SynodContext) => Promise<Response> | Response;
};
export default handler;

/** Serves Synod's API below a path, beside your own routes. Returns null for all other paths. */
export declare function under(
  prefix: string,
  request: Request,
  env: Environment,
  ctx: SynodContext,
): Promise<Response> | Response | null;

/** Synod for `new Synod(local(env, ctx))` in the same Worker: no network, and no token. */
export declare function local(
  env: Environment,
  ctx: SynodContext,
): { readonly fetch: (url: string, init?: RequestInit) => Promise<Response> };

export interface JobsOptions<Env> {
  /** The namespaces whose jobs the handlers run: names, or patterns such as `tenant-*`. Default: `["default"]`. */
  readonly namespaces?: readonly string[];
  /** For a separate Synod: the service binding to it, and a token that may work on the queues. */
  readonly synod?: (env: Env) => { readonly binding: Binding; readonly token?: string | undefined };
  /** Called after each failed attempt, and awaited. Default: logs it with `console.error`. */
  readonly onFailure?: ((failure: JobFailure, env: Env) => unknown) | undefined;
}

/**
 * Runs jobs in this Worker. Each member is the handler of a queue, or the queue's settings with a `handler`. Export the
 * result from the main module as `Jobs`:
 *
 *   export const Jobs = jobs({ mail: async (job, env) => sendMail(env, job.data) });
 */
export declare function jobs<Env = Cloudflare.Env, Handlers = Record<string, unknown>>(
  handlers: Handlers & JobHandlers<Env>,
  options?: JobsOptions<Env>,
): (new (ctx: ExecutionContext, env: Env) => WorkerEntrypoint<Env>) & HasHandlers<Handlers>;
