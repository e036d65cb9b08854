/**
 * Lookups of one service. Keeps the last known instances, refreshes them when they are used, and keeps returning them
 * while Synod cannot be reached. Has no timers and no open requests between two calls.
 */
import { traceMethods } from "../call-site.ts";
import { nullIf, SynodError } from "../error.ts";
import type { CheckStatusJson, InstanceJson, LookupJson } from "../json-types.ts";
import { pause } from "../limited.ts";
import { callRules, checkArgument, is, knownOptions, orDigits, type CallOptions, type Rule } from "../options.ts";
import { read, readRules, type ReadOptions } from "../reads.ts";
import type { Released } from "../released.ts";
import { resourceAt } from "../transport/resource.ts";
import { Stream } from "../transport/stream.ts";
import { backOff, segment, type Transport } from "../transport/transport.ts";
import { warnOfFailure } from "../warning.ts";
import { instancePath } from "./registration.ts";

export interface Instance extends Released<
  InstanceJson,
  "instance" | "address" | "port" | "protocol" | "tags" | "meta" | "weights" | "region" | "status" | "suspect"
> {}

export interface ServiceOptions {
  /** Only instances with all of these tags. */
  readonly tags?: readonly string[] | undefined;
  /** Only instances with none of these tags. */
  readonly notTags?: readonly string[] | undefined;
  /** Only instances with this metadata. */
  readonly meta?: Readonly<Record<string, string>> | undefined;
  /** Only instances in one of these regions. */
  readonly regions?: readonly string[] | undefined;
  /** Only instances of the nearest region. If it has none, those of the first region in this list that has any. */
  readonly failover?: readonly string[] | undefined;
  /** Default: `healthy`, which is passing or warning. */
  readonly health?: "passing" | "healthy" | "any" | undefined;
  /** With `local`, lookups work even without a majority of regions, but may be stale. Default: `linearizable`. */
  readonly consistency?: "linearizable" | "local" | undefined;
  /** The region to sort by. Default: the nearest to this client. */
  readonly near?: string | undefined;
  /** How old known instances may be before a lookup asks again, in seconds. Default: 2. */
  readonly maxAge?: number | undefined;
}

export interface PickOptions {
  /** An instance, or several, to avoid: for example one that did not answer. */
  readonly not?: Pick<Instance, "instance"> | readonly Pick<Instance, "instance">[] | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface CheckReport extends CallOptions {
  readonly status: CheckStatusJson;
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

export class Service {
  static {
    traceMethods(this.prototype);
  }

  readonly name: string;
  readonly #transport: Transport;
  readonly #path: string;
  readonly #maxAgeMs: number;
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
  }

  /** The healthy instances, nearest first. While Synod cannot be reached, returns the last known instances. */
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
   * One healthy instance of the nearest region that has some, at random by weight.
   * @throws {SynodError} `instance-not-found` if there is none.
   */
  async pick(given: PickOptions = {}): Promise<Instance> {
    const { not = [], signal } = knownOptions("pick", given, {
      ...callRules,
      not: is.either(instanceRule, is.listOf(instanceRule)),
    });
    const avoided = new Set((Array.isArray(not) ? not : [not]).map((one: Pick<Instance, "instance">) => one.instance));
    const left = (await this.instances({ signal })).filter(({ instance }) => !avoided.has(instance));
    const near = left.filter(({ region }) => region === left[0]?.region);
    const weightOf = ({ weights, status }: Instance): number =>
      status === "passing" ? weights.passing : weights.warning;
    let drawn = Math.random() * near.reduce((sum, one) => sum + weightOf(one), 0);
    const found = near.find((one) => (drawn -= weightOf(one)) < 0) ?? near[0];
    if (found !== undefined) return found;
    throw new SynodError("instance-not-found", `the service ${this.name} has no healthy instance`, { retryable: true });
  }

  /** The healthy instances now, and after each change. */
  changes(given: CallOptions = {}): Stream<readonly Instance[]> {
    const options = knownOptions("changes", given, callRules);
    return new Stream(this.#transport.lifetime, options.signal, (own) => this.#changes(own));
  }

  /** One instance, whatever its health. Null if it is not registered. */
  async instance(instance: string, given: ReadOptions = {}): Promise<Instance | null> {
    const options = knownOptions("instance", given, readRules);
    return read<Instance>(this.#transport, instancePath(this.name, instance), options).catch(
      nullIf("instance-not-found"),
    );
  }

  /** Removes an instance. An owner that is still running registers it again. @returns whether the instance existed. */
  async deregister(instance: string, given: CallOptions = {}): Promise<boolean> {
    const options = knownOptions("deregister", given, callRules);
    return ((await this.#write(instance, "", options)) as { readonly deleted: boolean }).deleted;
  }

  /** Takes an instance out of the lookups. @param reason null ends the maintenance. */
  async maintenance(instance: string, reason: string | null, given: CallOptions = {}): Promise<void> {
    checkArgument("maintenance: the reason", reason, is.either(is.string, is.oneOf(null)));
    const options = knownOptions("maintenance", given, callRules);
    await this.#write(instance, "/maintenance", options, reason === null ? undefined : { reason });
  }

  /** Sets the status of a check of the kind `ttl` or `plain`. */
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
