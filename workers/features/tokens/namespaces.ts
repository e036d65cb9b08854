/**
 * The list of namespaces, which is kept in the system namespace. A gateway adds a namespace in the background when it
 * first sees that it is initialized. So namespaces of earlier versions are listed at their next use, and nothing is
 * written to the namespace itself (SPEC Z18).
 */
import { systemKey } from "../../../src/store/shared/key-space.ts";
import type { ByteString } from "../../../src/support/brand.ts";
import { isDoctorNamespace } from "../../../src/support/names/doctor-namespace.ts";
import { limits } from "../../../src/support/limits.ts";
import { systemNamespace } from "../../../src/support/names/system-namespace.ts";
import { pause, type RequestContext } from "../../context.ts";
import { actingAs } from "../../http/permissions/permit.ts";
import { system } from "../../http/permissions/principal.ts";
import {
  changeRecords,
  eachRecord,
  inNamespace,
  putRecord,
  readRecord,
  unchanged,
} from "../../replica-client/system.ts";
import { knownSet } from "../decisions/acceptors.ts";

/** An entry of the list. A deleted namespace keeps its entry, so that a recovery does not bring it back. */
export interface NamespaceRecord {
  readonly deleted?: true;
}

const namespacesPrefix = systemKey("namespace", "");

export const namespaceInKey = (key: ByteString): string => key.slice(namespacesPrefix.length);

/** All namespaces in order, without the system namespace. @throws {Problem} like `read`. */
export async function listNamespaces(context: RequestContext): Promise<string[]> {
  const names: string[] = [];
  for await (const { key } of eachRecord(context, namespacesPrefix)) names.push(namespaceInKey(key));
  return names;
}

/** Whether the context's namespace was ever written. Needs no await once it is known to exist. @throws {Problem} */
export function namespaceExists(context: RequestContext): boolean | Promise<boolean> {
  const { namespace, memory } = context;
  if (memory.namespaces.listed.get(namespace) !== null) return true;
  const reading = readRecord(context, systemKey("namespace", namespace), { type: "local", maxAgeMs: null });
  return reading.then(async (found) => {
    if (found !== null) memory.namespaces.listed.set(namespace, context.now());
    return found !== null || (await knownSet(context, "lookup", context.now() + limits.gateway.gatewayMs)) !== null;
  });
}

/** Adds `default` to the list if it is initialized, even if it was not used since an upgrade. @throws {Problem} */
export async function listDefault(context: RequestContext): Promise<void> {
  const own = actingAs({ ...inNamespace(context, "default"), onInitialized: undefined }, system);
  if (await namespaceExists(own)) await addNamespace(own, "default");
}

/** Called when a reply shows that the namespace is initialized: adds it to the list, or retries one failed addition. */
export function noteNamespace(context: RequestContext): void {
  const { namespace, memory } = context;
  const { listed, unlisted } = memory.namespaces;
  if (isDue(context, namespace) && !unlisted.has(namespace)) {
    if (namespace === systemNamespace || isDoctorNamespace(namespace)) listed.set(namespace, Infinity);
    else if (unlisted.size < limits.gateway.rememberedObjects) context.afterwards(list(context, namespace));
    return;
  }
  // Retry the oldest failed addition. Replies of the system namespace do not trigger this, as additions cause them.
  if (unlisted.size === 0 || namespace === systemNamespace) return;
  const [oldest] = unlisted;
  if (oldest !== undefined && oldest[1] <= context.now()) context.afterwards(list(context, oldest[0]));
}

/** Whether to check that the namespace is listed. This repeats, since restoring the system namespace may drop it. */
const isDue = (context: RequestContext, namespace: string): boolean =>
  context.now() >= (context.memory.namespaces.listed.get(namespace) ?? -Infinity) + limits.tokens.listedMs;

/** Adds the namespace to the list, with retries. Never rejects. */
async function list(context: RequestContext, namespace: string): Promise<void> {
  const { listed, unlisted } = context.memory.namespaces;
  for (let attempt = 1; isDue(context, namespace); attempt += 1) {
    unlisted.delete(namespace);
    // The platform may cancel this work. Another request continues it after this time.
    unlisted.set(namespace, context.now() + 2 * limits.gateway.gatewayMs + limits.tokens.listingAgainMs);
    const isAdded = await addNamespace(context, namespace).then(
      () => true,
      () => false,
    );
    if (isAdded) {
      listed.set(namespace, context.now());
      break;
    }
    if (attempt === limits.tokens.listingAttempts) return;
    await pause(context, limits.tokens.listingAgainMs);
  }
  unlisted.delete(namespace);
}

/** Adds the namespace to the list, unless it is there. @throws {Problem} like `write`. */
export async function addNamespace(context: RequestContext, namespace: string): Promise<void> {
  const key = systemKey("namespace", namespace);
  const known = await readRecord(context, key, { type: "local", maxAgeMs: null });
  if (known === null) await changeRecords(context, [unchanged(key, 0)], [putRecord(key, {})]);
}
