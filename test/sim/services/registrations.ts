/** The health check setups of simulated instances, and their requests in the native and Consul APIs. */
import type { Call } from "./deployment.ts";

export interface Setup {
  readonly id: string;
  readonly address: string;
  readonly region: string;
  /** With `consul`, the instance registers at the agent of its own machine. */
  readonly api: "native" | "consul";
  /** The kind of its check, whose id is always the same. */
  readonly check: "ttl" | "http" | "tcp" | null;
  /** The instance itself has a ttl, and repeats its registration. */
  readonly renews: boolean;
  /** The TTL of the instance and of a `ttl` check. */
  readonly ttlMs: number;
  readonly intervalMs: number;
  readonly failuresBeforeCritical: number;
}

export const checkTimeoutMs = 1_000;
export const deregisterAfterMs = 20_000;

export const hasActiveCheck = ({ check }: Setup): boolean => check === "http" || check === "tcp";

const put = (path: string, body?: object): Call => ({ method: "PUT", path, ...(body === undefined ? {} : { body }) });
const agent = ({ id }: Setup): string => `/agent/host-${id}/v1/agent`;

export function registration(setup: Setup): Call {
  const { id, address, region, check, renews, ttlMs } = setup;
  if (setup.api === "consul") {
    const service = { ID: id, Name: "web", Address: address, Port: 80, Check: consulCheck(setup) };
    return put(`${agent(setup)}/service/register`, service);
  }
  const checks = check === null ? [] : [{ id: "health", kind: check, ...nativeCheck(setup) }];
  return put(`/services/web/${id}`, { address, port: 80, region, checks, ...(renews ? { ttl: ttlMs / 1000 } : {}) });
}

function nativeCheck({ check, address, ttlMs, intervalMs, failuresBeforeCritical }: Setup): object {
  if (check === "ttl") return { ttl: ttlMs / 1000 };
  return {
    ...(check === "http" ? { url: `http://${address}/health` } : { host: address, port: 80 }),
    interval: intervalMs / 1000,
    timeout: checkTimeoutMs / 1000,
    deregisterAfter: deregisterAfterMs / 1000,
    failuresBeforeCritical,
  };
}

function consulCheck({ check, address, ttlMs, intervalMs, failuresBeforeCritical }: Setup): object {
  const common = { CheckID: "health", DeregisterCriticalServiceAfter: `${deregisterAfterMs}ms` };
  if (check === "ttl") return { ...common, TTL: `${ttlMs}ms` };
  return {
    ...common,
    ...(check === "http" ? { HTTP: `http://${address}/health` } : { TCP: `${address}:80` }),
    Interval: `${intervalMs}ms`,
    Timeout: `${checkTimeoutMs}ms`,
    FailuresBeforeCritical: failuresBeforeCritical,
  };
}

export const heartbeat = (setup: Setup): Call =>
  setup.api === "consul"
    ? put(`${agent(setup)}/check/pass/health`)
    : put(`/services/web/${setup.id}/checks/health`, { status: "passing" });

export const maintenance = (setup: Setup): Call =>
  setup.api === "consul"
    ? put(`${agent(setup)}/maintenance?enable=true`)
    : put(`/services/web/${setup.id}/maintenance`, { reason: "new disk" });
