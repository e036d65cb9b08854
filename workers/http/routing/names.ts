/** Validates the names in paths: keys, decision ids, services, instances, locks and leases. Pure. */
import { leaseId, revision, type ByteString, type LeaseId, type Revision } from "../../../src/support/brand.ts";
import { textOf } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { checkName, instanceName, nodeName, serviceName } from "../../../src/services/keys.ts";
import type { CheckName, InstanceName, NodeName, ServiceName } from "../../../src/services/model.ts";
import { userKey } from "../../../src/store/shared/key-space.ts";
import { isLockName } from "../guards.ts";
import { pathBytes } from "./paths.ts";
import { Problem } from "../responses/problems.ts";

/** A client's key: its bytes as sent, and its form in the store. */
export interface NamedKey {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly stored: ByteString;
}

/** @param rest the path after `/kv/`: any bytes, percent-encoded. `a%2Fb` and `a/b` are the same key. */
export function keyIn(rest: string): NamedKey {
  if (rest === "") throw new Problem("invalid-key", "a key must have at least one byte");
  const bytes = pathBytes(rest);
  checkKeySize(bytes, "a key");
  return { bytes, stored: userKey(bytes) };
}

export function checkKeySize(bytes: Uint8Array, what: string): void {
  if (bytes.length <= limits.requests.keyBytes) return;
  throw new Problem("invalid-key", `${what} may have at most ${limits.requests.keyBytes} bytes, not ${bytes.length}`);
}

/** Parses the id of a decision (a write-once value). It must be text, because it is sent in JSON messages. */
export const decisionIdIn = (rest: string): string => decisionIdOf(pathBytes(rest));

/** @throws {Problem} unless the bytes are a decision's id. */
export function decisionIdOf(bytes: Uint8Array): string {
  const id = textOf(bytes);
  if (
    id === null ||
    bytes.length < 1 ||
    bytes.length > limits.requests.decisionIdBytes ||
    /[\u0000-\u001f\u007f]/.test(id)
  ) {
    const what = `a decision's id is text of 1 to ${limits.requests.decisionIdBytes} bytes without control characters`;
    throw new Problem("invalid-name", what);
  }
  return id;
}

// The registry's names follow Consul's rules, so that a path can name whatever a list shows. Only a registration has
// stricter ones (`registrationOf`).

function invalidName(what: string, bytes: number, more = ""): never {
  throw new Problem("invalid-name", `${what}'s name is visible text of 1 to ${bytes} bytes${more}`);
}

export const serviceNamed = (text: string): ServiceName =>
  serviceName(text) ??
  invalidName("a service", limits.services.serviceNameBytes, " that does not begin with a space or !");

export const instanceNamed = (text: string): InstanceName =>
  instanceName(text) ?? invalidName("an instance", limits.services.instanceNameBytes);

const textIn = (segment: string): string => textOf(pathBytes(segment)) ?? "";

export const serviceIn = (segment: string): ServiceName => serviceNamed(textIn(segment));

export const instanceIn = (segment: string): InstanceName => instanceNamed(textIn(segment));

export const checkIn = (segment: string): CheckName =>
  checkName(textIn(segment)) ?? invalidName("a check", limits.services.checkNameBytes);

/** @param segment a path segment: any byte but zero, percent-encoded. A slash is always encoded. */
export function lockNameIn(segment: string): Uint8Array<ArrayBuffer> {
  const bytes = pathBytes(segment);
  if (isLockName(bytes)) return bytes;
  throw new Problem("invalid-name", `this name has 1 to ${limits.store.lockNameBytes} bytes, none of them zero`);
}

/** Parses the fencing token of a lock's holder or waiter: the revision that created its entry in the wait list. */
export function fencingTokenIn(segment: string): Revision {
  const token = Number(segment);
  if (/^[1-9][0-9]{0,15}$/.test(segment) && Number.isSafeInteger(token)) return revision(token);
  throw new Problem("invalid-name", "a token is the integer in the response that granted the lock");
}

const largestLease = 2n ** 63n - 1n;

/** @returns null unless `text` is a valid lease id. etcd clients store it as a signed 64-bit integer. */
export const leaseIdOf = (text: string): LeaseId | null =>
  /^[1-9][0-9]{0,18}$/.test(text) && BigInt(text) <= largestLease ? leaseId(text) : null;

export function leaseIn(segment: string): LeaseId {
  const lease = leaseIdOf(segment);
  if (lease !== null) return lease;
  throw new Problem("invalid-name", `a lease's id is a decimal number from 1 to ${largestLease}`);
}

/** Parses the name of a node from a percent-encoded path segment. @returns null if the name is invalid. */
export function nodeInSegment(segment: string): NodeName | null {
  try {
    return nodeName(decodeURIComponent(segment));
  } catch {
    return null;
  }
}
