/**
 * The entrypoint of a region's process in a self-hosted cluster. Other processes call the objects of this process
 * through it, with the cluster's secret. It has a socket of its own, for remote calls and for those of
 * `crowded-calls.ts`. Without a secret it refuses all calls.
 */
import { WorkerEntrypoint } from "cloudflare:workers";
import { limits } from "../../src/support/limits.ts";
import { isPlan } from "../../src/paxos/membership.ts";
import type { ObjectAddress, OnAlive, Port } from "../adapters/port.ts";
import { answerOverHttp } from "../adapters/crowded-calls.ts";
import { callerOf } from "../adapters/keep-alive.ts";
import { isPort, openHere, passOnCall } from "../adapters/transport.ts";
import { configOf, isLocationHint } from "../config.ts";
import type { Bindings } from "../bindings.ts";
import { systemNamespace } from "../../src/support/names/system-namespace.ts";
import { sameSecret } from "../http/permissions/secrets.ts";
import { isNamespace } from "../../src/support/names/namespace.ts";

export class RegionEntrypoint extends WorkerEntrypoint<Bindings> {
  /** Sends one message to an object. @throws {Error} as `targetOf` does, or when the object cannot be called. */
  async call(secret: unknown, port: unknown, address: unknown, message: unknown, onAlive?: unknown): Promise<string> {
    const target = targetOf(this.env, secret, port, address);
    if (typeof message !== "string" || message.length > limits.log.messageBytes) throw new Error("no such message");
    return passOnCall(
      callerOf(this.env, this.ctx),
      target.port,
      target.address,
      message,
      typeof onAlive === "function" ? (onAlive as OnAlive) : undefined,
    );
  }

  /** Opens a connection to an object, for many messages. @throws {Error} as `call` does. */
  async open(secret: unknown, port: unknown, address: unknown): Promise<unknown> {
    const target = targetOf(this.env, secret, port, address);
    return openHere(callerOf(this.env, this.ctx), target.port, target.address);
  }

  override async fetch(request: Request): Promise<Response> {
    return answerOverHttp(
      request,
      (secret) => isSecretOf(this.env, secret),
      async (...call) => this.call(...call),
    );
  }
}

interface Target {
  readonly port: Port;
  readonly address: ObjectAddress;
}

const isSecretOf = ({ SYNOD_SECRET: expected = "" }: Bindings, given: unknown): boolean =>
  expected !== "" && typeof given === "string" && sameSecret(given, expected);

/** @throws {Error} when the secret is wrong, or when the object does not belong to this process. */
function targetOf(env: Bindings, secret: unknown, port: unknown, address: unknown): Target {
  if ((env.SYNOD_SECRET ?? "") === "") throw new Error("this process accepts no calls of other processes");
  if (!isSecretOf(env, secret)) throw new Error("wrong secret");
  if (typeof port === "string" && isPort(port) && isAddress(address) && isHeldHere(env, address.region)) {
    return { port, address };
  }
  throw new Error("no such port");
}

const isAddress = (given: unknown): given is ObjectAddress => {
  const { namespace, region, standbyFor, plan } = (given ?? {}) as Readonly<Record<string, unknown>>;
  const isRegion = (name: unknown): boolean => typeof name === "string" && isLocationHint(name);
  return (
    typeof namespace === "string" &&
    (isNamespace(namespace) || namespace === systemNamespace) &&
    isRegion(region) &&
    (standbyFor === undefined || isRegion(standbyFor)) &&
    (plan === undefined || (typeof plan === "string" && isPlan(plan)))
  );
};

/** Whether this process runs the region's objects. A misdirected call must not start a duplicate object here. */
const isHeldHere = (env: Bindings, region: string): boolean => region === (configOf(env).home ?? region);
