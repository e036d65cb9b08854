/**
 * Sends the writes of one registration, and remembers the fields that its program has set (SPEC S35). A registration
 * writes all of them. An update writes only its own, so that it undoes no change of an operator. Calls must not overlap.
 */
import { portEndsTls, usesTls } from "../../support/names/tls.ts";
import { testHeader, testObserver } from "../../support/test-hooks.ts";
import { jsonOf } from "../arguments/json.ts";
import type { Options } from "../arguments/optional.ts";
import { invalid, nullIf, SynodError } from "../error.ts";
import type { RegisteredJson, RegistrationJson } from "../json-types.ts";
import type { Moment } from "../lifetime/limited.ts";
import { newIdentity } from "../transport/identity.ts";
import { exchange } from "../transport/resource.ts";
import type { ReceivedResponse, Transport } from "../transport/transport.ts";

export type Changes = Options<RegistrationJson>;

/** A write that Synod has confirmed. */
export interface Confirmed {
  readonly sent: Moment;
  readonly revision: number;
  /** The headers that restrict a request to this registration. */
  readonly ifOwn: Readonly<Record<string, string>>;
  readonly resets: string;
  readonly ttlMs: number;
  /** True if the write has created the instance. */
  readonly isNew: boolean;
}

const defaultTtl = 30;

/** The fields are sent again later. By then, the program may have changed its lists and objects. */
export const copyOf = (fields: Changes): Changes => JSON.parse(jsonOf(fields)) as Changes;

export const merged = (updates: readonly Changes[]): Changes => Object.assign({}, ...updates) as Changes;

/** How often a test has reset the Synod that sent these headers. It never changes outside of tests. */
export const resetsIn = (headers: Headers | undefined): string =>
  headers?.get(testHeader) ?? String(testObserver()?.resets() ?? 0);

const namesIn = (meta: Changes["meta"]): readonly string[] => Object.keys(meta ?? {});

export class InstanceWriter {
  readonly #transport: Transport;
  readonly #path: string;
  readonly #owner = newIdentity();
  /** The fields of `register`, with the changes of each confirmed update. */
  #fields: Changes;
  /** The names in `meta` that this registration may have stored, also by an update whose outcome is unknown. */
  #metaNames: ReadonlySet<string>;

  constructor(transport: Transport, path: string, fields: Changes) {
    this.#transport = transport;
    this.#path = path;
    this.#fields = { ttl: defaultTtl, ...copyOf(fields) };
    this.#metaNames = new Set(namesIn(fields.meta));
  }

  async register(signal: AbortSignal | undefined): Promise<Confirmed> {
    const fence = { headers: { "synod-registration": this.#owner } };
    const response = await exchange(this.#transport, "PUT", this.#path, this.#fields, { signal, fence });
    return this.#confirm(response, this.#fields);
  }

  /** Writes these updates together. An instance that has expired is registered again. */
  async update(updates: readonly Changes[], signal: AbortSignal): Promise<Confirmed> {
    this.#refuseLossOfScheme(updates);
    const changes = merged(updates);
    const fields = { ...this.#fields, ...changes };
    const endsTls = usesTls(this.#fields) && !usesTls(fields) && changes.meta?.["scheme"] === undefined;
    if (endsTls) throw invalid(`registration.update: ${portEndsTls}`);

    const unset = Object.fromEntries([...this.#metaNames].map((name) => [name, null]));
    // The renewals follow this ttl, so the stored one must be the same.
    const patch = { ...changes, ttl: fields.ttl, meta: changes.meta && { ...unset, ...changes.meta } };

    const more = { signal, fence: { headers: this.#ifOwn } };
    try {
      const patched = await exchange(this.#transport, "PATCH", this.#path, patch, more).catch(
        nullIf("instance-not-found"),
      );
      const response = patched ?? (await exchange(this.#transport, "PUT", `${this.#path}?ifOwn=true`, fields, more));
      if (changes.meta !== undefined) this.#metaNames = new Set(namesIn(changes.meta));
      return this.#confirm(response, fields);
    } catch (error) {
      const mayBeStored = !SynodError.is(error) || error.outcome !== "not-applied";
      if (mayBeStored) this.#metaNames = new Set([...this.#metaNames, ...namesIn(changes.meta)]);
      throw error;
    }
  }

  get #ifOwn(): Confirmed["ifOwn"] {
    const { address, port } = this.#fields;
    return { "synod-registration": `${this.#owner}@${address}:${port}` };
  }

  /** A name that is left out is removed. For `scheme`, callers would then send their credentials in plain text. */
  #refuseLossOfScheme(updates: readonly Changes[]): void {
    let hasScheme = this.#metaNames.has("scheme");
    for (const { meta } of updates) {
      if (meta === undefined) continue;
      if (hasScheme && meta["scheme"] === undefined) throw invalid(lostScheme);
      hasScheme = meta["scheme"] !== undefined;
    }
  }

  #confirm({ json, sent, status, headers }: ReceivedResponse, fields: Changes): Confirmed {
    // Keep the region for later registrations, because another gateway could choose a different one.
    const { revision, region = fields.region } = json as Pick<RegisteredJson, "revision"> & Changes;
    this.#fields = { ...fields, region };
    const ttlMs = (fields.ttl ?? defaultTtl) * 1000;
    return { sent, revision, ifOwn: this.#ifOwn, resets: resetsIn(headers), ttlMs, isNew: status === 201 };
  }
}

const lostScheme =
  'registration.update: meta lacks scheme, which tells callers whether to use TLS. Repeat it, or pass scheme: "http"';
