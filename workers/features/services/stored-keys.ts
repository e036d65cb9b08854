/**
 * Reads the keys that a registration's command is computed from (SPEC S30). The log refuses a command that rests on an
 * old record, so the nearest replica is usually enough. A result that does not pass through the log needs a
 * linearizable read.
 */
import { isRetimed, storedRecord, type Basis } from "../../../src/services/instance-parts.ts";
import * as keys from "../../../src/services/keys.ts";
import type { NodeRegistration, Registration } from "../../../src/services/model.ts";
import { recordAfter } from "../../../src/services/register.ts";
import { isRejected } from "../../../src/services/validation.ts";
import type { Consistency, Query } from "../../../src/replica/messages.ts";
import type { Entry } from "../../../src/store/shared/entry.ts";
import type { ByteString } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { readAll } from "./send-many.ts";
import { asFailureOfWrite } from "./staleness.ts";

export type Stored = Basis["stored"];

/** The entries that one attempt has read. Each read throws a `Problem` if it fails. */
export class StoredKeys {
  readonly #context: RequestContext;
  readonly #entries = new Map<ByteString, Entry | null>();
  /** The keys whose entries come from a linearizable read. */
  readonly #current = new Set<ByteString>();

  constructor(context: RequestContext) {
    this.#context = context;
  }

  readonly get: Stored = (key) => this.#entries.get(key) ?? null;

  /** Skips the keys that were already read. */
  async readNearest(wanted: readonly ByteString[]): Promise<void> {
    const missing = wanted.filter((key) => !this.#entries.has(key));
    await this.#read(missing, { type: "local", maxAgeMs: limits.services.lookupStaleMs });
  }

  /** Reads linearizably, and skips the keys that were already read that way. */
  async readCurrent(wanted: readonly ByteString[]): Promise<void> {
    const missing = wanted.filter((key) => !this.#current.has(key));
    await this.#read(missing, { type: "linearizable" });
    for (const key of missing) this.#current.add(key);
  }

  /** Like `readCurrent`. @returns false if one of the entries was out of date. */
  async confirm(wanted: readonly ByteString[]): Promise<boolean> {
    const revisions = wanted.map((key) => this.get(key)?.modRevision);
    await this.readCurrent(wanted);
    return wanted.every((key, at) => this.get(key)?.modRevision === revisions[at]);
  }

  async #read(wanted: readonly ByteString[], consistency: Consistency): Promise<void> {
    const queries = wanted.map((key): Query => ({ type: "get", key }));
    const answers = await readAll(this.#context, consistency, queries);
    for (const [at, key] of wanted.entries()) {
      const answer = answers[at];
      if (answer instanceof Problem) throw asFailureOfWrite(answer);
      this.#entries.set(key, answer?.result.type === "entry" ? answer.result.entry : null);
    }
  }
}

/** Adds the keys of these requests to `stored`. */
export async function readStored(
  stored: StoredKeys,
  requests: readonly NodeRegistration[],
  trustsNearest: boolean,
): Promise<void> {
  const registrations = registrationsIn(requests);
  if (trustsNearest) await stored.readNearest(recordKeys(registrations));

  // A refusal by the gateway never reaches the log, so nothing would notice that it rests on an old record.
  const untrusted = trustsNearest ? registrations.filter((one) => mayBeRefused(one, stored.get)) : registrations;
  await stored.readCurrent([...recordKeys(untrusted), ...requests.flatMap(nodeCheckKeys)]);

  await stored.readCurrent(registrations.flatMap((one) => retimedStateKeys(one, stored.get)));
}

export const registrationsIn = (requests: readonly NodeRegistration[]): readonly Registration[] =>
  requests.flatMap(({ registrations = [] }) => registrations);

export const recordKeys = (registrations: readonly Registration[]): readonly ByteString[] =>
  registrations.map(({ ref }) => keys.instanceKey(ref));

const nodeCheckKeys = ({ node, checks = [] }: NodeRegistration): readonly ByteString[] =>
  checks.flatMap(({ definition: { check } }) => [keys.nodeCheckKey(node, check), keys.nodeStateKey(node, check)]);

export const isSame = (a: object | null, b: object): boolean => JSON.stringify(a) === JSON.stringify(b);

/** Whether the gateway may refuse the registration because of checks or settings that it keeps from the stored record. */
function mayBeRefused(registration: Registration, stored: Stored): boolean {
  const before = storedRecord(stored, registration.ref);

  // With `keepsSettings`, a request only changes the checks of an existing instance. It is refused without one.
  if (before === null) return registration.keepsSettings === true;

  // With `keepsChecks`, the stored checks are merged with the request's. The result may be invalid, for example with too
  // many checks. Only a result that equals the stored record is sure to be valid.
  return registration.keepsChecks === true && !isSame(before, recordAfter(before, registration));
}

/** The keys of the states that the command writes again. Heartbeats change them often, so an old entry would fail. */
function retimedStateKeys(registration: Registration, stored: Stored): readonly ByteString[] {
  const before = storedRecord(stored, registration.ref);
  const after = recordAfter(before, registration);
  if (isRejected(after)) return [];

  const retimed = after.checks.filter((check) => isRetimed(before, after, check));
  return retimed.map(({ check }) => keys.stateKey(registration.ref, check));
}
