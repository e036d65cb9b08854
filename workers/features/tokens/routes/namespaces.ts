/** `GET /namespaces`: the namespaces to which a rule of the caller applies. */
import * as v from "valibot";
import { seesNamespace } from "../../../../src/tokens/coverage.ts";
import { cursorField, fields, revisionField } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { listDefault, namespaceInKey, type NamespaceRecord } from "../namespaces.ts";
import { readCodes } from "../../../replica-client/route-parts.ts";
import type { Stored } from "../../../replica-client/system.ts";
import { noStore, pageParameters, visiblePage } from "./pages.ts";

const listRoute = route({
  id: "listNamespaces",
  method: "GET",
  path: "/namespaces",
  about: "list the namespaces that the API token may see",
  permission: "any-token",
  parameters: pageParameters,
  responses: {
    200: {
      about: "The namespaces, sorted by name. A new namespace appears shortly after its first write",
      json: fields({
        namespaces: v.array(fields({ name: v.string() })),
        cursor: cursorField,
        revision: revisionField,
      }),
    },
  },
  problems: [...readCodes, "invalid-cursor"],
  example: {
    url: "/namespaces",
    status: 200,
    response: { namespaces: [{ name: "shop" }], cursor: null, revision: 2 },
  },
});

export const namespaceRoutes: readonly Served[] = [served(listRoute, list)];

async function list({ query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  // A failure is ignored, so that the other namespaces are listed even while `default` is unreachable.
  if (seesNamespace(context.principal, "default")) await listDefault(context).catch(() => undefined);
  const isVisible = ({ value }: Stored<NamespaceRecord>, name: string): boolean =>
    value.deleted !== true && seesNamespace(context.principal, name);
  const { records, ...page } = await visiblePage(context, "namespace", query, isVisible);
  return jsonResponse({ namespaces: records.map(({ key }) => ({ name: namespaceInKey(key) })), ...page }, 200, noStore);
}
