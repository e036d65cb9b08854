/**
 * An alias check mirrors the health of the instance with a given id, but another service can take that id later. So if
 * the API token may not read all services, its alias is pinned to the service that has the id now. Upholds Z31.
 */
import { onAll, onName } from "../../../src/tokens/needs.ts";
import { pinnedTo } from "../../../src/services/health.ts";
import type { CheckDefinition, CheckState, NodeRegistration, Registration } from "../../../src/services/model.ts";
import type { RequestContext } from "../../context.ts";
import { may } from "../../http/permissions/permit.ts";
import { read } from "../../replica-client/reads.ts";

export async function withPinnedAliases(
  context: RequestContext,
  requests: readonly NodeRegistration[],
): Promise<readonly NodeRegistration[]> {
  if (may(context, onAll("services:read"))) return requests;
  return Promise.all(
    requests.map(async ({ checks = [], registrations = [], ...request }) => ({
      ...request,
      checks: await Promise.all(
        checks.map(async (check) => {
          const state = await pinFor(context, check.definition, "");
          return state === null ? check : { ...check, state, isStated: true };
        }),
      ),
      registrations: await Promise.all(registrations.map(async (one) => pinned(context, one))),
    })),
  );
}

async function pinned(context: RequestContext, registration: Registration): Promise<Registration> {
  const { ref, record, initial, stated = [], patchOf } = registration;
  if (patchOf?.keepsChecks === true) return registration;
  const found = await Promise.all(
    record.checks.map(async (one) => [one.check, await pinFor(context, one, ref.service)] as const),
  );
  const pins = found.flatMap(([check, state]) => (state === null ? [] : [[check, state] as const]));
  return {
    ...registration,
    initial: { ...initial, ...Object.fromEntries(pins) },
    stated: [...stated, ...pins.map(([check]) => check)],
  };
}

/** @param otherwise the service to pin if the target is gone, unreadable, or is the instance being registered. */
async function pinFor(context: RequestContext, check: CheckDefinition, otherwise: string): Promise<CheckState | null> {
  if (check.kind !== "alias" || check.instance === null) return null;
  const query = { type: "instance", node: check.node, instance: check.instance } as const;
  const service = (await read(context, { type: "linearizable" }, query, "instance")).result.instance?.service;
  return pinnedTo(service !== undefined && may(context, onName("services:read", service)) ? service : otherwise);
}
