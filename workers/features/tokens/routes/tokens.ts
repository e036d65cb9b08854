/** `/tokens`: creates, shows, changes, rotates and revokes API tokens. The namespace in the path has no meaning here. */
import * as v from "valibot";
import type { SecretRecord, TokenRecord } from "../../../../src/tokens/token-record.ts";
import { systemKey } from "../../../../src/store/shared/key-space.ts";
import type { Revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import { jsonBody, jsonOrDefaults } from "../../../http/bodies/bodies.ts";
import { secondsSchema } from "../../../http/bodies/fields.ts";
import { about, cursorField, fields, revisionField } from "../../../http/bodies/schemas.ts";
import { tagOf, writeCondition } from "../../../http/conditions.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import * as changes from "../changes.ts";
import { limitsOf, reaches } from "../delegation.ts";
import { readCodes, writeCodes } from "../../../replica-client/route-parts.ts";
import { readRecords } from "../../../replica-client/system.ts";
import { noStore, pageParameters, visiblePage } from "./pages.ts";
import {
  changedTokenSchema,
  changeFields,
  formatField,
  nameIn,
  newTokenSchema,
  settingsIn,
  tokenFields,
  tokenSchema,
  tokenSegment,
  tokenToJson,
} from "./token-json.ts";

const reading = { permission: needs("tokens", "tokens:read") };
const writing = { permission: needs("tokens", "tokens:write") };

const ofOneToken = {
  ...writing,
  segments: { id: tokenSegment },
  headers: ["If-Match"],
  precheck: writeCondition,
} as const;

const changeCodes = [...readCodes, ...writeCodes, "token-not-found"] as const;
const warningsField = about(
  "Present if the changed `trust` accepts JWTs that it refused before",
  v.optional(v.array(v.string())),
);
const secretAbout =
  "The secret that clients send to authenticate. Store it now, because Synod cannot show it again. Null for a token with `trust`";

const rules = [{ ns: "shop", on: "keys", prefix: "orders/", may: ["read", "write"] }];
const created = 1_798_761_600_000;
const example = {
  id: "7kf2m9qd4xw1",
  name: "orders-api",
  number: 70_417,
  rules,
  expires: null,
  addresses: [],
  rate: null,
  maxBytes: null,
  trust: null,
  secrets: [{ created, ends: null, lastUsed: null, issuedBy: [] }],
  created,
  createdBy: "root",
  modRevision: 2,
};
const exampleSecret = "synod_7kf2m9qd4xw1_...";
const exampleChange = { goneBy: created + limits.tokens.tokenGoodMs, revision: 3 };

const createRoute = route({
  id: "createToken",
  method: "POST",
  path: "/tokens",
  about: "create an API token",
  ...writing,
  body: jsonBody(newTokenSchema, limits.tokens.tokenBodyBytes),
  responses: {
    201: {
      about: "The new token, with its secret",
      json: fields({ ...tokenFields, secret: about(secretAbout, v.nullable(v.string())), revision: revisionField }),
      headers: ["ETag"],
    },
  },
  problems: [...readCodes, ...writeCodes, "token-exists"],
  example: {
    url: "/tokens",
    body: { name: "orders-api", rules },
    status: 201,
    response: { ...example, secret: exampleSecret, revision: 2 },
  },
});

const listRoute = route({
  id: "listTokens",
  method: "GET",
  path: "/tokens",
  about: "list API tokens",
  ...reading,
  parameters: pageParameters,
  responses: {
    200: {
      about: "The tokens that the caller may see, sorted by id",
      json: fields({ tokens: v.array(tokenSchema), cursor: cursorField, revision: revisionField }),
    },
  },
  problems: [...readCodes, "invalid-cursor"],
  example: {
    after: ["createToken"],
    url: "/tokens",
    status: 200,
    response: { tokens: [example], cursor: null, revision: 2 },
  },
});

const getRoute = route({
  id: "getToken",
  method: "GET",
  path: "/tokens/{id}",
  segments: { id: tokenSegment },
  about: "show an API token",
  ...reading,
  parameters: consistencyParameters,
  responses: {
    200: { about: "The token", json: fields({ ...tokenFields, revision: revisionField }), headers: ["ETag"] },
  },
  problems: [...readCodes, "token-not-found"],
  example: { after: ["createToken"], url: "/tokens/orders-api", status: 200, response: { ...example, revision: 2 } },
});

const changeRoute = route({
  id: "changeToken",
  method: "PUT",
  path: "/tokens/{id}",
  about: "replace the rules and limits of an API token",
  ...ofOneToken,
  body: jsonBody(changedTokenSchema, limits.tokens.tokenBodyBytes),
  responses: {
    200: {
      about: "The changed token",
      json: fields({ ...tokenFields, ...changeFields, warnings: warningsField }),
      headers: ["ETag"],
    },
  },
  problems: changeCodes,
  example: {
    after: ["createToken"],
    url: "/tokens/orders-api",
    body: { rules, rate: 100 },
    status: 200,
    response: { ...example, rate: 100, modRevision: 3, ...exampleChange },
  },
});

const rotateRoute = route({
  id: "rotateToken",
  method: "POST",
  path: "/tokens/{id}/rotate",
  about:
    "give an API token a new secret. For a token with `trust`, revoke all secrets that were issued in exchange for JWTs",
  ...ofOneToken,
  body: jsonOrDefaults(
    v.strictObject({
      overlap: about(
        "How long the old secret stays valid beside the new one, in seconds. With 0, all old secrets stop working, as they must after a leak. Required, except for a token with `trust`, which ignores this field, and always loses all its secrets",
        v.optional(secondsSchema(0, limits.tokens.overlapSecondsMax)),
      ),
      replace: about(
        "If the token still has two secrets from an earlier rotation, `true` replaces the newer one. Use it if the response to that rotation was lost",
        v.optional(v.boolean("must be true or false"), false),
      ),
      format: formatField,
    }),
  ),
  responses: {
    200: {
      about: "The token, with its new secret",
      json: fields({ ...tokenFields, secret: about(secretAbout, v.nullable(v.string())), ...changeFields }),
      headers: ["ETag"],
    },
  },
  problems: [...changeCodes, "rotation-conflict"],
  example: {
    after: ["createToken"],
    url: "/tokens/orders-api/rotate",
    body: { overlap: 0 },
    status: 200,
    response: { ...example, modRevision: 3, secret: exampleSecret, ...exampleChange },
  },
});

export const revokedSchema = fields({ id: v.string(), ...changeFields });

const revokeRoute = route({
  id: "revokeToken",
  method: "DELETE",
  path: "/tokens/{id}",
  about: "revoke an API token",
  ...ofOneToken,
  responses: {
    200: { about: "The token is deleted. Its leases remain until their time to live has passed", json: revokedSchema },
  },
  problems: changeCodes,
  example: {
    after: ["createToken"],
    url: "/tokens/orders-api",
    status: 200,
    response: { id: example.id, ...exampleChange },
  },
});

export const tokenRoutes: readonly Served[] = [
  served(createRoute, create),
  served(listRoute, list),
  served(getRoute, get),
  served(changeRoute, change),
  served(rotateRoute, rotate),
  served(revokeRoute, revoke),
];

const tagged = (modRevision: Revision) => ({ ...noStore, etag: tagOf(modRevision) });

export const goneBy = (context: RequestContext): number => context.clock() + limits.tokens.tokenGoodMs;

async function lastUses(context: RequestContext, tokens: readonly TokenRecord[]): Promise<Map<string, number>> {
  const digests = tokens.flatMap(({ secrets }) => secrets.map(({ digest }) => digest));
  const uses = new Map<string, number>();
  while (digests.length > 0) {
    const some = digests.splice(0, limits.store.transactionOperations);
    const keys = some.map((digest) => systemKey("secret", digest));
    const { records } = await readRecords<SecretRecord[]>(context, keys, { type: "local", maxAgeMs: null });
    for (const [at, digest] of some.entries()) {
      const lastUsed = records[at]?.value.lastUsed;
      if (lastUsed !== undefined) uses.set(digest, lastUsed);
    }
  }
  return uses;
}

/** The response to an applied change. A failure to read `lastUsed` is ignored, or the new secret would be lost. */
async function changedJson(context: RequestContext, { token, revision, warnings }: changes.Changed) {
  const uses = await lastUses(context, [token]).catch(() => new Map<string, number>());
  return {
    ...tokenToJson(token, revision, uses),
    goneBy: goneBy(context),
    revision,
    ...(warnings.length > 0 && { warnings }),
  };
}

async function create({ body: { value }, context }: Call<typeof createRoute>): Responds<typeof createRoute> {
  const settings = { name: nameIn(value.name), ...settingsIn(value, context.clock(), limitsOf(context.principal)) };
  const { token, secret, revision } = await changes.createToken(context, settings, value.format);
  return jsonResponse({ ...tokenToJson(token, revision, new Map()), secret, revision }, 201, tagged(revision));
}

async function list({ query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  const { records: visible, ...page } = await visiblePage<TokenRecord>(context, "token", query, ({ value }) =>
    reaches(context.principal, "tokens:read", value),
  );
  const uses = await lastUses(
    context,
    visible.map(({ value }) => value),
  );
  const tokens = visible.map(({ value, modRevision }) => tokenToJson(value, modRevision, uses));
  return jsonResponse({ tokens, ...page }, 200, noStore);
}

/** @throws {Problem} unless the caller may see the token. */
export async function visibleToken(context: RequestContext, idOrName: string, consistency?: Consistency) {
  const { found, revision } = await changes.findToken(context, idOrName, consistency);
  if (found === null || !reaches(context.principal, "tokens:read", found.value)) throw changes.tokenNotFound(idOrName);
  return { ...found, revision };
}

async function get({ params, query, context }: Call<typeof getRoute>): Responds<typeof getRoute> {
  const { value, modRevision, revision } = await visibleToken(context, params.id, consistencyIn(query));
  const token = tokenToJson(value, modRevision, await lastUses(context, [value]));
  return jsonResponse({ ...token, revision }, 200, tagged(modRevision));
}

async function change({ params, body, checked, context }: Call<typeof changeRoute>): Responds<typeof changeRoute> {
  const settings = { name: body.value.name, ...settingsIn(body.value, context.clock(), limitsOf(context.principal)) };
  const changed = await changes.changeToken(context, params.id, settings, checked);
  return jsonResponse(await changedJson(context, changed), 200, tagged(changed.revision));
}

async function rotate({ params, body, checked, context }: Call<typeof rotateRoute>): Responds<typeof rotateRoute> {
  const changed = await changes.rotateToken(context, params.id, body.value, checked);
  const { secret, revision } = changed;
  return jsonResponse({ ...(await changedJson(context, changed)), secret }, 200, tagged(revision));
}

async function revoke({ params, checked, context }: Call<typeof revokeRoute>): Responds<typeof revokeRoute> {
  const { token, revision } = await changes.revokeToken(context, params.id, checked);
  return jsonResponse({ id: token.id, goneBy: goneBy(context), revision }, 200, noStore);
}
