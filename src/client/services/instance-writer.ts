/**
 * Sends the writes of one registration, and remembers the fields that its program has set (SPEC S35). A registration
 * writes all of them. An update writes only its own, so that it undoes no change of an operator. Calls must not overlap.
 */
import { unnamedEndOfTls, usesTls } from "../../support/names/tls.ts";
import { testHeader, testObserver } from "../../support/test-hooks.ts";
import { jsonOf } from "../arguments/json.ts";
import type { Options } from "../arguments/optional.ts";
import { invalid, nullIf, SynodError } from "../error.ts";
import type { RegisteredJson, RegistrationJson } from "../json-types.ts";
import type { Moment } from "../lifetime/limited.ts";
import { newIdentity } from "../transport/identity.ts";
import { exchange } from "../transport/resource.ts";
import type { ReceivedResponse, Transport } from "../transport/transport.ts";

type Fields = Options<RegistrationJson>;
type Meta = Readonly<Record<string, string>>;

export interface Changes extends Omit<Fields, "weights"> {
  readonly weights?: Options<NonNullable<RegistrationJson["weights"]>> | undefined;
  readonly setMeta?: Meta | undefined;
}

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
export const copyOf = <Copied extends Changes>(fields: Copied): Copied => JSON.parse(jsonOf(fields)) as Copied;

/** How often a test has reset the Synod that sent these headers. It never changes outside of tests. */
export const resetsIn = (headers: Headers | undefined): string =>
  headers?.get(testHeader) ?? String(testObserver()?.resets() ?? 0);

/** The effect of the updates that share a write. */
interface Draft {
  readonly fields: Fields;
  readonly doubtfulMeta: Meta;
  readonly patch: Omit<Changes, "meta"> & { readonly meta?: Readonly<Record<string, string | null>> };
}

/** @throws {SynodError} if callers would stop using TLS, although the update names no scheme. */
function withUpdate(draft: Draft, { meta, setMeta, weights, ...replaced }: Changes): Draft {
  const earlierMeta = { ...draft.fields.meta, ...draft.doubtfulMeta };
  const unset = meta && Object.fromEntries(Object.keys(earlierMeta).map((name) => [name, null]));
  const named = { ...meta, ...setMeta };
  const fields = {
    ...draft.fields,
    ...replaced,
    meta: { ...(meta ?? draft.fields.meta), ...setMeta },
    weights: { passing: 1, warning: 1, ...draft.fields.weights, ...weights } as Fields["weights"],
  };
  const isStillDoubtful = ([name]: [string, string]): boolean => meta === undefined && !Object.hasOwn(named, name);
  const doubtfulMeta = Object.fromEntries(Object.entries(draft.doubtfulMeta).filter(isStillDoubtful));

  const mayUseTls = usesTls(draft.fields) || usesTls({ meta: draft.doubtfulMeta });
  const endsTls = mayUseTls && !usesTls(fields) && !usesTls({ meta: doubtfulMeta });
  if (endsTls && named["scheme"] === undefined) throw invalid(`registration.update: ${unnamedEndOfTls}`);

  const patch = {
    ...draft.patch,
    ...replaced,
    meta: { ...draft.patch.meta, ...unset, ...named },
    weights: { ...draft.patch.weights, ...weights },
  };
  return { fields, doubtfulMeta, patch };
}

export class InstanceWriter {
  readonly #transport: Transport;
  readonly #path: string;
  readonly #owner = newIdentity();
  /** The fields of `register`, with the changes of each confirmed update. */
  #fields: Fields;
  /** What updates with an unknown outcome may have stored in `meta`. */
  #doubtfulMeta: Meta = {};

  constructor(transport: Transport, path: string, fields: Fields) {
    this.#transport = transport;
    this.#path = path;
    this.#fields = { ttl: defaultTtl, ...copyOf(fields) };
  }

  async register(signal: AbortSignal | undefined): Promise<Confirmed> {
    const fence = { headers: { "synod-registration": this.#owner } };
    const response = await exchange(this.#transport, "PUT", this.#path, this.#fields, { signal, fence });
    return this.#confirm(response, this.#fields);
  }

  /** Writes these updates together. An instance that has expired is registered again. */
  async update(updates: readonly Changes[], signal: AbortSignal): Promise<Confirmed> {
    // The renewals follow the program's ttl, so the stored one must be the same.
    const start: Draft = { fields: this.#fields, doubtfulMeta: this.#doubtfulMeta, patch: { ttl: this.#fields.ttl } };
    const { fields, doubtfulMeta, patch } = updates.reduce(withUpdate, start);

    const more = { signal, fence: { headers: this.#ifOwn } };
    try {
      const patched = await exchange(this.#transport, "PATCH", this.#path, patch, more).catch(
        nullIf("instance-not-found"),
      );
      const response = patched ?? (await exchange(this.#transport, "PUT", `${this.#path}?ifOwn=true`, fields, more));
      this.#doubtfulMeta = doubtfulMeta;
      return this.#confirm(response, fields);
    } catch (error) {
      const mayBeStored = !SynodError.is(error) || error.outcome !== "not-applied";
      if (mayBeStored) this.#doubtfulMeta = { ...this.#doubtfulMeta, ...fields.meta };
      throw error;
    }
  }

  get #ifOwn(): Confirmed["ifOwn"] {
    const { address, port } = this.#fields;
    return { "synod-registration": `${this.#owner}@${address}:${port}` };
  }

  #confirm({ json, sent, status, headers }: ReceivedResponse, fields: Fields): Confirmed {
    // Keep the region for later registrations, because another gateway could choose a different one.
    const { revision, region = fields.region } = json as Pick<RegisteredJson, "revision"> & Fields;
    this.#fields = { ...fields, region };
    const ttlMs = (fields.ttl ?? defaultTtl) * 1000;
    return { sent, revision, ifOwn: this.#ifOwn, resets: resetsIn(headers), ttlMs, isNew: status === 201 };
  }
}
