/**
 * The registration of one instance of a service. An instance that was removed, or has expired in an outage, is
 * registered again. A renewal never creates an instance, so a delayed renewal cannot undo a release. `state` is
 * computed from this machine's clock.
 */
import { asyncDispose } from "../dispose.ts";
import { problem, SynodError } from "../error.ts";
import type { InstanceResultsJson, RegisteredJson, RegistrationJson } from "../json-types.ts";
import type { Moment } from "../limited.ts";
import { notify } from "../listener.ts";
import { releaseMs } from "../locks/hold.ts";
import { callRules, is, knownOptions } from "../options.ts";
import type { Options } from "../released.ts";
import { Renewal } from "../renewal.ts";
import { exchange } from "../transport/resource.ts";
import { segment, type Transport } from "../transport/transport.ts";
import { warnOfFailure } from "../warning.ts";

export interface RegisterOptions
  extends
    Pick<RegistrationJson, "address" | "port">,
    Options<Omit<RegistrationJson, "address" | "port" | "ttl" | "checks">> {
  /** The instance's id, which must be unique in the namespace. */
  readonly instance: string;
  /** Seconds until the instance ends without a renewal. Default: 30. */
  readonly ttl?: number | undefined;
  /** Health checks, as the HTTP API takes them. */
  readonly checks?: readonly object[] | undefined;
  /**
   * Called with `lost` when the instance could not be renewed within its ttl. Called with `registered` when it was
   * registered again, after a loss or after another client removed it. Without this option, a loss is logged.
   */
  readonly onState?: ((state: RegistrationState) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export type RegistrationState = "registered" | "lost";

const defaultTtl = 30;
const registerRules = {
  ...callRules,
  instance: is.string,
  address: is.string,
  port: is.integer(0, 65_535),
  ttl: is.number(1, 86_400),
  protocol: is.oneOf("tcp", "udp"),
  tags: is.listOf(is.string),
  meta: is.strings,
  weights: is.object,
  region: is.string,
  checks: is.listOf(is.object),
  onState: is.function,
};

export const instancePath = (service: string, instance: string): string =>
  `/services/${segment(service, "the service")}/${segment(instance, "the instance")}`;

export async function register(transport: Transport, service: string, given: RegisterOptions): Promise<Registration> {
  const options = knownOptions("register", given, registerRules, "instance", "address", "port");
  const { instance, ttl = defaultTtl, onState: _onState, signal, ...fields } = options;
  const path = instancePath(service, instance);
  const put = async (until: AbortSignal | undefined): Promise<Moment> => {
    const { json, sent } = await exchange(transport, "PUT", path, { ...fields, ttl }, { signal: until });
    // Keep the region for later registrations, because another gateway could choose a different one.
    fields.region = (json as RegisteredJson).region;
    return sent;
  };
  return new Registration(transport, service, options, put, await put(signal));
}

export class Registration {
  readonly service: string;
  readonly instance: string;
  readonly #transport: Transport;
  readonly #put: (signal: AbortSignal) => Promise<Moment>;
  readonly #onState: RegisterOptions["onState"];
  readonly #renewal: Renewal;
  #renewing: Promise<void> | undefined;
  #wasLost = false;

  /** @internal */
  constructor(
    transport: Transport,
    service: string,
    { instance, ttl = defaultTtl, onState }: RegisterOptions,
    put: (signal: AbortSignal) => Promise<Moment>,
    sent: Moment,
  ) {
    this.service = service;
    this.instance = instance;
    this.#transport = transport;
    this.#put = put;
    this.#onState = onState;
    this.#renewal = new Renewal(transport.lifetime, {
      ttlMs: ttl * 1000,
      trustedMs: ttl * 1000,
      sent,
      renew: async () => (this.#renewing = this.#renew()),
      onExpiry: (error = "it could not be renewed in time") => {
        if (this.#wasLost) return;
        this.#wasLost = true;
        if (onState === undefined)
          warnOfFailure(`the registration of ${instance} in ${service} is lost, and is tried again`, error);
        notify(onState, "lost");
      },
    });
  }

  /** `lost`: the last renewal is older than the ttl, so lookups may not find the instance. */
  get state(): RegistrationState {
    return !this.#renewal.signal.aborted && this.#renewal.leftMs > 0 ? "registered" : "lost";
  }

  /** Removes the instance. Never rejects. @returns false if the server did not confirm it: then the ttl ends it. */
  async release(): Promise<boolean> {
    if (this.#renewal.signal.aborted) return false;
    this.#renewal.end(new SynodError("closed", `the registration of ${this.instance} was released`));
    // A renewal in progress may be registering the instance again. Wait for it to end, so that the transport can keep
    // that write from taking effect after the deletion.
    await this.#renewing?.catch(() => undefined);
    const path = instancePath(this.service, this.instance);
    return exchange(this.#transport, "DELETE", path, undefined, { timeoutMs: releaseMs }).then(
      () => true,
      () => false,
    );
  }

  async [asyncDispose](): Promise<void> {
    await this.release();
  }

  async #renew(): Promise<void> {
    const { service, instance } = this;
    const { signal, leftMs, headers } = this.#renewal;
    let isGone = false;
    const renewed = await exchange(
      this.#transport,
      "POST",
      "/services",
      { renew: [{ service, instance }] },
      {
        repeatable: "same-effect",
        timeoutMs: leftMs > 0 ? leftMs : undefined,
        signal,
        fence: { headers },
        accept: ({ json }) => {
          const [result] = (json as InstanceResultsJson).renew;
          if (result === undefined || !("problem" in result)) return;
          if (result.problem.code !== "instance-not-found") throw problem({ ...result.problem });
          isGone = true;
        },
      },
    );
    this.#renewal.confirm(isGone ? await this.#put(signal) : renewed.sent);
    if (this.state === "lost") return;
    if (isGone || this.#wasLost) notify(this.#onState, "registered");
    this.#wasLost = false;
  }
}
