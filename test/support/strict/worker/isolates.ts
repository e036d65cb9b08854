/**
 * Loads Synod's code once for each version and place. On Cloudflare the gateways and the objects of different regions
 * share no module state, so each of them gets its own copy of the modules here.
 */
import * as workers from "cloudflare:workers";
import { currentCode } from "../switches.ts";
import { limitedConnect, traceUrl } from "./network.ts";
import { selected, state, type Identity } from "./state.ts";
import { limitedNamespace } from "./stubs.ts";

export const bindingOf = { acceptor: "ACCEPTOR", replica: "REPLICA", clock: "CLOCK", checker: "CHECKER" } as const;
export type Kind = keyof typeof bindingOf;

export type Env = Readonly<Record<(typeof bindingOf)[Kind], DurableObjectNamespace>> & { readonly SYNOD_HOME: string };

export type SynodObject = Readonly<Record<string, ((...args: readonly unknown[]) => unknown) | undefined>>;
export type ClassName = "Acceptor" | "Replica" | "Clock" | "Checker";

/** The exports of `workers/gateway.ts`. */
type Exports = Readonly<Record<ClassName, new (ctx: DurableObjectState, env: object) => SynodObject>> & {
  /** Only in code that calls `jobs()`. */
  readonly Jobs: new (ctx: object, env: object) => SynodObject;
  readonly default: { fetch(request: Request, env: object, execution: object): Promise<Response> | Response };
};

interface Isolate {
  readonly exports: Exports;
  readonly env: object;
}

/**
 * Each version as a CommonJS module.
 * @public the entry that the launcher writes fills it.
 */
export const code = new Map<string, (require: (name: string) => unknown, module: { exports: unknown }) => void>();

export const isolates = new Map<string, Isolate>();

/** The wrapper's objects are the Durable Objects, and Synod's are plain objects inside them. */
class DurableObject {
  readonly ctx: DurableObjectState;
  readonly env: object;

  constructor(ctx: DurableObjectState, env: object) {
    this.ctx = ctx;
    this.env = env;
  }
}

const modules: Readonly<Record<string, object>> = {
  "cloudflare:workers": { DurableObject, RpcTarget: workers.RpcTarget, WorkerEntrypoint: workers.WorkerEntrypoint },
  "cloudflare:sockets": { connect: limitedConnect },
};

export function isolateOf(identity: Identity, env: Env): Isolate {
  const version = selected(state.switches.versions, identity) ?? currentCode;
  const name = `${version} ${identity.region} ${identity.kind === "gateway" ? "gateway" : "objects"}`;
  const isolate = isolates.get(name) ?? load(version, identity.region, env);
  isolates.set(name, isolate);
  return isolate;
}

function load(version: string, region: string, env: Env): Isolate {
  const run = code.get(version);
  if (run === undefined) throw new Error(`the launcher got no code named ${version}`);
  const module = { exports: {} };
  run((name) => {
    if (modules[name] === undefined) throw new Error(`the strict mode has no module ${name}`);
    return modules[name];
  }, module);
  const namespaces = Object.entries(bindingOf).map(
    ([kind, name]) => [name, limitedNamespace(kind, env[name])] as const,
  );
  return {
    exports: module.exports as Exports,
    env: { ...env, ...Object.fromEntries(namespaces), SYNOD_HOME: region, SYNOD_TRACE_URL: traceUrl },
  };
}
