/** Lists the services that have instances, a page at a time. Counts their instances by health on request. */
import type { ByteString } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { serviceSpace } from "../../store/shared/key-space.ts";
import { covers } from "../../store/shared/transaction.ts";
import { unlessExceeded, type RegistryReads } from "../bounded-reads.ts";
import { snapshotOf } from "../cache.ts";
import { isInMaintenance } from "../health.ts";
import * as keys from "../keys.ts";
import type { CheckStatus, ServiceName } from "../model.ts";
import { basisOf, type LookupBasis } from "../reader.ts";
import { decodeInstance } from "../records.ts";
import { Scanner } from "../scanner.ts";

export interface ServiceSummary {
  readonly name: ServiceName;
  /** The service's name as the owner of its first instance wrote it, if it has capital letters. */
  readonly spelling?: string;
  /** The number of instances, counted up to `limits.services.instancesPerLookup`. */
  readonly instances: number;
  /** The sorted tags of its instances; of a very large service, of the first instances. */
  readonly tags: readonly string[];
  /** The number of its instances by status. Set by `withHealth`, unless the service alone exceeds a lookup's limits. */
  readonly health?: Readonly<Record<CheckStatus, number>>;
}

export type ServicesFound = LookupBasis & { readonly services: readonly ServiceSummary[]; readonly more: boolean };

/** Services with at least one instance, in the order of names. */
export function findServices(
  reads: RegistryReads,
  limit: number,
  afterName: ServiceName | null,
  prefix = "",
): ServicesFound {
  const range = keys.servicesRange(prefix);
  const basis = basisOf(reads, [range]);
  const scanner = new Scanner(reads);
  const services: ServiceSummary[] = [];

  // No stored key equals the lower bound of `range`, so the search can begin after that bound.
  let after = afterName === null || keys.endOfService(afterName) < range.key ? range.key : keys.endOfService(afterName);
  for (;;) {
    const next = scanner.next(serviceSpace, after);
    if (next === null || !covers(range, next.key)) return { services, more: false, ...basis };

    // The next search skips all keys of this service. A key that belongs to no service is skipped alone.
    const name = keys.serviceKeyOf(next.key)?.ref.service;
    after = name === undefined ? next.key : keys.endOfService(name);
    if (name === undefined) continue;

    // A service may have keys but no instance, because the state of a check stays until its own ttl ends.
    const instancesPrefix = keys.instancesPrefix(name);
    const instances = reads.count(instancesPrefix, limits.services.instancesPerLookup);
    if (instances === 0) continue;

    const isFull = services.length === limit || (services.length > 0 && scanner.hasReadEnough);
    if (isFull) return { services, more: true, ...basis };
    services.push({ name, instances, ...tagsAndSpelling(scanner, instancesPrefix) });
  }
}

/** Reads only the first instances of a very large service, so that the lookup stays within its limits. */
function tagsAndSpelling(scanner: Scanner, instancesPrefix: ByteString): Pick<ServiceSummary, "spelling" | "tags"> {
  const { instancesPerLookup, lookupReadBytes } = limits.services;
  const maxBytes = scanner.bytes + lookupReadBytes / 2;
  const tags = new Set<string>();
  let spelling: string | undefined;
  let instances = 0;

  for (const { value } of scanner.each(instancesPrefix)) {
    const record = decodeInstance(value);
    for (const tag of record?.tags ?? []) tags.add(tag);
    spelling ??= record?.spelling;
    instances += 1;
    if (instances === instancesPerLookup || scanner.bytes > maxBytes || tags.size >= instancesPerLookup) break;
  }
  return { tags: [...tags].toSorted(), ...(spelling === undefined ? {} : { spelling }) };
}

/** Counts the instances of a page of services by status. The page gets shorter if that reads too much. */
export function withHealth(reads: RegistryReads, page: ServicesFound, withoutMaintenance = false): ServicesFound {
  // Health also depends on the checks of nodes, and an alias check may copy the status of any service's instance.
  const basis = basisOf(reads, [keys.allServices, keys.allNodes, keys.allNodeChecks, keys.allNodeStates]);
  const services: ServiceSummary[] = [];
  let bytes = 0;

  for (const summary of page.services) {
    const hasReadEnough = bytes > limits.services.lookupPageBytes;
    const snapshot = hasReadEnough ? null : unlessExceeded(() => snapshotOf(reads, summary.name));
    // The next page begins with this service. If it is already the first of this page, it is returned without counts,
    // so that it does not block the rest of the list.
    if (snapshot === null) return { services: services.length > 0 ? services : [summary], more: true, ...basis };

    const health = { passing: 0, warning: 0, critical: 0 };
    for (const view of snapshot.views) if (!withoutMaintenance || !isInMaintenance(view)) health[view.status] += 1;
    services.push({ ...summary, instances: snapshot.views.length, health });
    bytes += snapshot.bytes;
  }
  return { services, more: page.more, ...basis };
}
