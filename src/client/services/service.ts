/**
 * Lookups of one service. Keeps the last known instances, refreshes them when they are used, and keeps returning them
 * while Synod cannot be reached. Has no timers and no open requests between two calls.
 */
import { traceMethods } from "../errors/call-site.ts";
import { nullIf, SynodError } from "../error.ts";
import type { CheckStatusJson, InstanceJson, LookupJson } from "../json-types.ts";
import { pause } from "../lifetime/limited.ts";
import {
  callRules,
  checkArgument,
  is,
  knownOptions,
  orDigits,
  type CallOptions,
  type Rule,
} from "../arguments/options.ts";
import { read, readRules, type ReadOptions } from "../transport/reads.ts";
import type { Released } from "../released.ts";
import { resourceAt } from "../transport/resource.ts";
import { Stream } from "../transport/stream.ts";
import { backOff, segment, type Transport } from "../transport/transport.ts";
import { warnOfFailure } from "../errors/warning.ts";
import { instancePath } from "./registration.ts";

/** One registered instance of a service. */
export interface Instance extends Released<
  InstanceJson,
  "instance" | "address" | "port" | "protocol" | "tags" | "meta" | "weights" | "region" | "status" | "suspect"
> {}

export interface ServiceOptions {
  /** Lookups return only instances that have all of these tags. */
  readonly tags?: readonly string[] | undefined;
  /** Lookups return only instances that have none of these tags. */
  readonly notTags?: readonly string[] | undefined;
  /** Lookups return only instances whose metadata has all of these values. */
  readonly meta?: Readonly<Record<string, string>> | undefined;
  /** Lookups return only instances in one of these regions. */
  readonly regions?: readonly string[] | undefined;
  /**
   * The regions to fall back on. With this option, lookups return the instances of one region only. A lookup tries the
   * nearest region, and then the regions of this list in order. It stops at the first one with a matching instance.
   */
  readonly failover?: readonly string[] | undefined;
  /**
   * Selects instances by the status of their health checks. `healthy` selects the statuses `passing` and `warning`, and
   * `any` also selects `critical`. Default: `"healthy"`.
   */
  readonly health?: "passing" | "healthy" | "any" | undefined;
  /**
   * With `local`, lookups work even while most of Synod's regions are unreachable, but their results may be out of
   * date. Default: `"linearizable"`.
   */
  readonly consistency?: "linearizable" | "local" | undefined;
  /**
   * The region that counts as the nearest, such as `weur`. Lookups sort the instances by their distance from this
   * region. Default: the region nearest to this client.
   */
  readonly near?: string | undefined;
  /** How long the cached instances are used before a lookup sends a new request, in seconds. Default: 2. */
  readonly maxAge?: number | undefined;
}

export interface PickOptions {
  /** One or several instances that must not be picked, such as an instance that has just failed to respond. */
  readonly not?: Pick<Instance, "instance"> | readonly Pick<Instance, "instance">[] | undefined;
  /** Aborts the call, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface CheckReport extends CallOptions {
  /** The new status of the health check. */
  readonly status: CheckStatusJson;
  /** A text that explains the status to people. */
  readonly output?: string | undefined;
}

const strings = is.listOf(is.string);
const serviceRules = {
  ...callRules,
  tags: strings,
  notTags: strings,
  meta: is.strings,
  regions: strings,
  failover: strings,
  health: is.oneOf("passing", "healthy", "any"),
  consistency: is.oneOf("linearizable", "local"),
  near: is.string,
  maxAge: orDigits(is.number(0)),
};
const instanceRule: Rule = ["an instance", (value) => "instance" in Object(value)];

/** The timeout of a refresh if instances are already cached, in ms. After it, the cached instances are returned. */
const refreshMs = 1_000;
/** How long the server waits for a change, in seconds. */
const waitSeconds = 30;

/**
 * Describes what a lookup searches for, for the message that it has found nothing.
 * @param filters the names of the options that exclude instances.
 * @internal
 */
export function wantedInstance(health: ServiceOptions["health"], filters: readonly string[]): string {
  const instance = health === "any" ? "instance" : `${health ?? "healthy"} instance`;
  if (filters.length === 0) return instance;
  return `${instance} that matches the ${filters.length === 1 ? "option" : "options"} ${filters.join(", ")}`;
}

/**
 * Looks up the instances of one service, and caches them. The options of `synod.service` apply to `instances`, `pick`
 * and `changes`.
 */
export class Service {
  static {
    traceMethods(this.prototype);
  }

  /** The name of the service. */
  readonly name: string;
  readonly #transport: Transport;
  readonly #path: string;
  readonly #maxAgeMs: number;
  /** What the lookups search for, in words, such as `healthy instance that matches the option tags`. */
  readonly #wanted: string;
  #known: LookupJson | null = null;
  #askAgainAt = -Infinity;

  /** @internal */
  constructor(transport: Transport, name: string, given: ServiceOptions) {
    const {
      tags,
      notTags,
      meta = {},
      regions,
      failover,
      health,
      consistency,
      near,
      maxAge = 2,
    } = knownOptions("service", given, serviceRules);
    this.name = name;
    this.#transport = transport;
    const parameters = {
      near,
      tag: tags,
      "not-tag": notTags,
      meta: Object.entries(meta).map((pair) => pair.join(":")),
      region: regions,
      failover: failover?.join() || undefined,
      health,
      consistency,
    };
    const query = new URLSearchParams();
    for (const [parameter, values = []] of Object.entries(parameters)) {
      for (const value of [values].flat()) query.append(parameter, value);
    }
    this.#path = `/services/${segment(name, "the service")}?${query.toString()}`;
    this.#maxAgeMs = maxAge * 1000;
    const filters = Object.entries({ tags, notTags, meta: parameters.meta, regions, failover });
    const used = filters.filter(([, values = []]) => values.length > 0).map(([option]) => option);
    this.#wanted = wantedInstance(health, used);
  }

  /**
   * Returns the healthy instances, the nearest first. While Synod is unreachable, the call returns the last known
   * instances.
   */
  async instances(given: CallOptions = {}): Promise<readonly Instance[]> {
    const { signal } = knownOptions("instances", given, callRules);
    const known = this.#known;
    if (known !== null && performance.now() < this.#askAgainAt) return known.instances;
    try {
      return (await this.#ask("", signal, known === null ? undefined : refreshMs)).instances;
    } catch (error) {
      if (known === null || !SynodError.is(error) || !error.retryable) throw error;
      this.#warn(error);
      this.#askAgainAt = performance.now() + this.#maxAgeMs;
      return known.instances;
    }
  }

  /**
   * Picks one healthy instance from the nearest region that has any. The choice is random, in proportion to the
   * instances' weights.
   * @throws {SynodError} `instance-not-found` if no healthy instance matches the options of `synod.service`, or if
   * `not` excludes all that match.
   */
  async pick(given: PickOptions = {}): Promise<Instance> {
    const { not = [], signal } = knownOptions("pick", given, {
      ...callRules,
      not: is.either(instanceRule, is.listOf(instanceRule)),
    });
    const avoided = new Set((Array.isArray(not) ? not : [not]).map((one: Pick<Instance, "instance">) => one.instance));
    const all = await this.instances({ signal });
    const left = all.filter(({ instance }) => !avoided.has(instance));
    const near = left.filter(({ region }) => region === left[0]?.region);
    const weightOf = ({ weights, status }: Instance): number =>
      status === "passing" ? weights.passing : weights.warning;
    let drawn = Math.random() * near.reduce((sum, one) => sum + weightOf(one), 0);
    const found = near.find((one) => (drawn -= weightOf(one)) < 0) ?? near[0];
    if (found !== undefined) return found;
    const message =
      all.length === 0
        ? `the service ${this.name} has no ${this.#wanted}`
        : `the option \`not\` excludes every instance of the service ${this.name} that the lookup has found`;
    throw new SynodError("instance-not-found", message, { retryable: true });
  }

  /** Follows the service. The stream yields the list of healthy instances at once, and again after each change. */
  changes(given: CallOptions = {}): Stream<readonly Instance[]> {
    const options = knownOptions("changes", given, callRules);
    return new Stream(this.#transport.lifetime, options.signal, (own) => this.#changes(own));
  }

  /**
   * Reads one instance, whatever its health.
   * @returns The instance, or null if it is not registered.
   */
  async instance(instance: string, given: ReadOptions = {}): Promise<Instance | null> {
    const options = knownOptions("instance", given, readRules);
    return read<Instance>(this.#transport, instancePath(this.name, instance), options).catch(
      nullIf("instance-not-found"),
    );
  }

  /**
   * Removes an instance. If a running process has registered the instance with `synod.register`, that process registers
   * it again at its next renewal.
   * @returns True if the instance existed.
   */
  async deregister(instance: string, given: CallOptions = {}): Promise<boolean> {
    const options = knownOptions("deregister", given, callRules);
    return ((await this.#write(instance, "", options)) as { readonly deleted: boolean }).deleted;
  }

  /**
   * Puts an instance into maintenance, so that lookups of healthy instances leave it out.
   * @param reason Why the instance is in maintenance, such as `replacing a disk`. Pass null to take the instance out of
   * maintenance.
   */
  async maintenance(instance: string, reason: string | null, given: CallOptions = {}): Promise<void> {
    checkArgument("maintenance: the reason", reason, is.either(is.string, is.oneOf(null)));
    const options = knownOptions("maintenance", given, callRules);
    await this.#write(instance, "/maintenance", options, reason === null ? undefined : { reason });
  }

  /**
   * Reports the status of one of an instance's health checks. Use this method for checks whose `kind` is `ttl` or
   * `plain`. Synod does not run such a check, but relies on your program to report its status.
   * @param check The id of the health check.
   */
  async report(instance: string, check: string, given: CheckReport): Promise<void> {
    const rules = { ...callRules, status: is.oneOf("passing", "warning", "critical"), output: is.string };
    const options = knownOptions("report", given, rules, "status");
    const { status, output } = options;
    await this.#write(instance, `/checks/${segment(check, "the check")}`, options, { status, output });
  }

  /** Sends a `PUT` with `body`, or a `DELETE` if there is no body. */
  async #write(instance: string, rest: string, options: CallOptions, body?: object): Promise<unknown> {
    const call = resourceAt(this.#transport, instancePath(this.name, instance));
    return call(body === undefined ? "DELETE" : "PUT", rest, options, body);
  }

  async *#changes(signal: AbortSignal): AsyncGenerator<readonly Instance[], void> {
    let last: string | null = null;
    for (let index: number | null = null; ;) {
      try {
        const found = await this.#ask(index === null ? "" : `&index=${index}&wait=${waitSeconds}`, signal);
        ({ index } = found);
        // Compare the instances, because the response's `index` can rise without a change of this service.
        const text = JSON.stringify(found.instances);
        if (text !== last) yield found.instances;
        last = text;
      } catch (error) {
        if (last === null || !SynodError.is(error) || !error.retryable) throw error;
        this.#warn(error);
        await pause(backOff(5), this.#transport.lifetime, signal);
      }
    }
  }

  #warn(error: SynodError): void {
    warnOfFailure(`the instances of ${this.name} cannot be read, so the last known ones are used`, error);
  }

  async #ask(
    more: string,
    signal: AbortSignal | undefined,
    timeoutMs = this.#transport.timeoutMs,
  ): Promise<LookupJson> {
    const waitMs = more === "" ? 0 : waitSeconds * 1000;
    const request = { method: "GET", path: `${this.#path}${more}`, repeatable: "reads", waitMs, signal } as const;
    const { json } = await this.#transport.send({ ...request, timeoutMs: timeoutMs + waitMs });
    const found = json as LookupJson;
    this.#known = found;
    this.#askAgainAt = performance.now() + this.#maxAgeMs;
    return found;
  }
}
