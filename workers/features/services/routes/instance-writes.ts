/** What the routes that write one instance share. */
import type { InstanceRef } from "../../../../src/services/model.ts";
import { guardIn } from "../../../http/guards.ts";
import { identityOf } from "../../../http/identity.ts";
import type { Call } from "../../../http/routing/routes.ts";
import type { Author, Done } from "../changes.ts";

export const pathOf = ({ service, instance }: InstanceRef): string => `/services/${service}/${instance}`;

/** The request's id, and the lock that must be held for the request to apply, if its headers name one. */
export function authorOf({ request, context }: Call, path: string, body: Uint8Array): Author {
  const { headers, method } = request;
  const guard = guardIn(headers);
  const requested = { method, path, condition: "always", body, ...(guard === null ? {} : { guard }) };
  return { guard, identify: async () => identityOf(headers, context, requested) };
}

export const resultHeaders = ({ region, revision }: Done) => ({
  "synod-revision": String(revision),
  "synod-region": region,
  "cache-control": "no-store",
});
