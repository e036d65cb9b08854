/** `/tokens/self` and `/tokens/exchange`: what a client does with its own API token. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { onAll } from "../../../../src/tokens/needs.ts";
import { isStored } from "../../../http/permissions/token-memory.ts";
import { jsonOrDefaults } from "../../../http/bodies/bodies.ts";
import { invalid, secondsSchema } from "../../../http/bodies/fields.ts";
import { about, fields, integer, named, revisionField, timestamp } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type ResponseOf, type Responds, type Served } from "../../../http/routing/routes.ts";
import { revokeSelf } from "../changes.ts";
import { exchangeJwt } from "../exchange.ts";
import { readCodes, writeCodes } from "../../../replica-client/route-parts.ts";
import { noStore } from "./pages.ts";
import { formatField, limitFields, nameField } from "./token-json.ts";
import { goneBy, revokedSchema } from "./tokens.ts";

const exampleId = "7kf2m9qd4xw1";
const unlimited = { rules: [], expires: null, addresses: [], rate: null, maxBytes: null, subject: null, revision: 0 };

const getRoute = route({
  id: "getOwnToken",
  method: "GET",
  path: "/tokens/self",
  about: "show the API token that sends this request",
  permission: "any-token",
  responses: {
    200: {
      about:
        "The token. A change of the last 10 s may not show yet. `expires` is the time at which the request's secret stops working",
      json: named(
        "CurrentToken",
        fields({
          ...limitFields,
          root: about("True for the root token, which may do everything and has no rules", v.boolean()),
          open: about("True if this server accepts requests without a token", v.boolean()),
          subject: about(
            "If the secret was issued in exchange for a JWT, the user or program that the JWT identified. Otherwise null",
            v.nullable(v.string()),
          ),
          revision: about("The revision at which the token last changed, or 0 for the root token", integer),
        }),
      ),
    },
  },
  example: {
    url: "/tokens/self",
    status: 200,
    response: { id: "root", name: "root", root: true, open: true, ...unlimited },
  },
});

const revokeRoute = route(
  {
    id: "revokeOwnToken",
    method: "DELETE",
    path: "/tokens/self",
    about: "revoke the API token that sends this request",
    permission: needs("tokens", "tokens:write"),
    responses: {
      200: {
        about:
          "The token is deleted. If the request's secret was issued in exchange for a JWT, only that secret is deleted, which needs no permission",
        json: revokedSchema,
      },
    },
    problems: [...readCodes, ...writeCodes, "token-not-found"],
    example: { url: "/tokens/self", status: 404, success: { id: exampleId, goneBy: 1_798_761_610_000, revision: 3 } },
  },
  ({ context }) => (context.principal.subject === undefined ? [onAll("tokens:write")] : []),
);

const exchangeRoute = route({
  id: "exchangeToken",
  method: "POST",
  path: "/tokens/exchange",
  about: "exchange a JWT (JSON Web Token) for a short-lived API token",
  permission: "no-token",
  body: jsonOrDefaults(
    v.strictObject({
      jwt: about(
        "The JWT to exchange. Without this field, Synod takes the JWT from the header `Cf-Access-Jwt-Assertion`",
        v.optional(v.string("must be a string")),
      ),
      name: about(
        "The name of the API token to get. Send it if the `trust` of several tokens accepts the JWT",
        v.optional(nameField),
      ),
      ttl: about(
        "How long the new secret is valid, in seconds",
        v.optional(secondsSchema(1, limits.tokens.exchangedSeconds), limits.tokens.exchangedSeconds),
      ),
      format: formatField,
    }),
  ),
  responses: {
    201: {
      about: "A short-lived secret. It has the rules and limits of the API token whose `trust` accepts the JWT",
      json: fields({
        id: v.string(),
        name: v.string(),
        secret: about("The secret that the client sends to authenticate. Synod cannot show it again", v.string()),
        expires: timestamp,
        subject: about(
          "The user or program that the JWT identifies, from its claim `email`, `sub` or `common_name`",
          v.string(),
        ),
        revision: revisionField,
      }),
    },
  },
  problems: [...readCodes, ...writeCodes, "issuer-unavailable"],
  example: {
    url: "/tokens/exchange",
    body: { jwt: "eyJhbGciOi..." },
    status: 401,
    success: {
      id: exampleId,
      name: "deploy",
      secret: `synod_${exampleId}_...`,
      expires: 1_798_765_200_000,
      subject: "repo:example/shop:ref:refs/heads/main",
      revision: 3,
    },
  },
});

export const selfRoutes: readonly Served[] = [
  served(getRoute, get),
  served(revokeRoute, revoke),
  served(exchangeRoute, exchange),
];

function get({ context: { principal, open } }: Call<typeof getRoute>): ResponseOf<typeof getRoute> {
  const { id, name, root, subject = null } = principal;
  if (!isStored(principal)) return jsonResponse({ id, name, root, open, ...unlimited }, 200, noStore);
  const { token, tokenRevision: revision } = principal.credential;
  const { rules, addresses, rate, maxBytes, shared } = token;
  const expires = principal.ends === Infinity ? null : principal.ends;
  const json = { id, name, root, open, rules, expires, addresses, rate, maxBytes, shared, subject, revision };
  return jsonResponse(json, 200, noStore);
}

async function revoke({ context }: Call<typeof revokeRoute>): Responds<typeof revokeRoute> {
  const revision = await revokeSelf(context);
  return jsonResponse({ id: context.principal.id, goneBy: goneBy(context), revision }, 200, noStore);
}

async function exchange({ request, body, context }: Call<typeof exchangeRoute>): Responds<typeof exchangeRoute> {
  const { jwt = request.headers.get("cf-access-jwt-assertion"), ...wanted } = body.value;
  if (jwt === null) throw invalid("jwt", "is missing, and so is the header Cf-Access-Jwt-Assertion");
  const { token, secret, ends, subject, revision } = await exchangeJwt(context, jwt, wanted);
  return jsonResponse({ id: token.id, name: token.name, secret, expires: ends, subject, revision }, 201, noStore);
}
