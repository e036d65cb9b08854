/** Finds the Workers with handlers of jobs among the bindings. No other export or binding is ever called (SPEC J44). */
import type { Bindings } from "../bindings.ts";
import type { HandlerSource, JobsEntrypoint } from "./port.ts";

/** The name under which a Worker exports the result of `jobs()`. */
export const ownJobs = "Jobs";

const isJobsBinding = (name: string): name is `SYNOD_JOBS${string}` => /^SYNOD_JOBS($|_)/.test(name);

/** The export of this Worker, and then the service bindings by name. */
export function handlerSourcesIn(env: Bindings): readonly HandlerSource[] {
  const names = Object.keys(env).filter(isJobsBinding).toSorted();
  const named = [[ownJobs, env.SYNOD_OWN_JOBS] as const, ...names.map((name) => [name, env[name]] as const)];
  // A variable or secret with such a name has no `fetch`.
  return named.flatMap(([name, entrypoint]) => (typeof entrypoint?.fetch === "function" ? [{ name, entrypoint }] : []));
}

let callsOfJobs = 0;

/** Changes when the Worker's own handlers are replaced without a restart of its objects, as by Vite's hot updates. */
export const codeVersion = (): number => callsOfJobs;

/** Called by `jobs()`. Without it, an export named `Jobs` is the user's own class, which Synod must not call. */
export function noteHandlers(): void {
  callsOfJobs += 1;
}

/** @param exports `ctx.exports`. @returns the value of the binding `SYNOD_OWN_JOBS`. */
export const ownJobsIn = (exports: unknown): JobsEntrypoint | undefined =>
  callsOfJobs > 0 ? (Object(exports) as Readonly<Record<string, JobsEntrypoint | undefined>>)[ownJobs] : undefined;

/** @returns the line to add if the Worker has called `jobs()`, but does not export the result under its name. */
export const ownJobsAdvice = (exports: unknown): string | undefined =>
  callsOfJobs > 0 && ownJobsIn(exports) === undefined
    ? `No job will reach its handler. Add to the main module: export const ${ownJobs} = jobs(...)`
    : undefined;
