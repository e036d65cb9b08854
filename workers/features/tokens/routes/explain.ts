/** `POST /tokens/{id}/explain`: without running a request, lists the permissions it needs and their rules. */
import * as v from "valibot";
import { mayInitialize, seesNamespace, type Holder } from "../../../../src/tokens/coverage.ts";
import { onAll } from "../../../../src/tokens/needs.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { RequestContext } from "../../../context.ts";
import type { Explain, ExplainedNeed } from "../../../http/permissions/explanation.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import { jsonBody } from "../../../http/bodies/bodies.ts";
import { invalid } from "../../../http/bodies/fields.ts";
import { about, fields, integer } from "../../../http/bodies/schemas.ts";
import { needSchema } from "../../../http/responses/problem-schema.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { initializesNothing, namespaceOf, partsOf } from "../../../http/routing/paths.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { namespaceExists } from "../namespaces.ts";
import { readCodes } from "../../../replica-client/route-parts.ts";
import { inNamespace } from "../../../replica-client/system.ts";
import { noStore } from "./pages.ts";
import { ruleSchema, tokenSegment } from "./token-json.ts";
import { visibleToken } from "./tokens.ts";

const string = v.string("must be a string");
const methods = ["GET", "HEAD", "PUT", "POST", "PATCH", "DELETE"] as const;

const explainRoute = route(
  {
    id: "explainToken",
    method: "POST",
    path: "/tokens/{id}/explain",
    segments: {
      id: {
        about: `${tokenSegment.about}. \`self\` means the token that sends this request, and needs no permission`,
        read: (text: string) => (text === "self" ? text : tokenSegment.read(text)),
      },
    },
    about: "check whether the rules of an API token allow a request, without running that request",
    permission: needs("tokens", "tokens:read"),
    changesNothing: true,
    body: jsonBody(
      v.strictObject({
        method: v.picklist(methods, `must be one of ${methods.join(", ")}`),
        path: about(
          "The path of the request to check, including its namespace and its query, such as `/ns/shop/kv?prefix=orders/`",
          v.pipe(string, v.startsWith("/", "must begin with a slash")),
        ),
        headers: v.optional(v.record(string, string)),
        body: v.optional(string),
      }),
      limits.tokens.tokenBodyBytes,
    ),
    responses: {
      200: {
        about:
          "What the token's rules allow. The token's limits `expires`, `addresses`, `rate` and `maxBytes` are not checked, and neither is `shared`",
        json: fields({
          allowed: v.boolean(),
          needs: v.array(
            fields({
              need: needSchema,
              allowed: v.boolean(),
              rules: about("The token's rules that together grant this permission", v.array(ruleSchema)),
            }),
          ),
          dependsOnStoredData: about(
            "Further permissions that the request may need, depending on stored data such as the queues that a workflow uses. Synod has not checked them, so it may refuse the request although `allowed` is true",
            v.optional(v.array(needSchema)),
          ),
          invalid: about(
            "If the checked request is invalid, the error response that it would get. Otherwise null",
            v.nullable(fields({ status: integer, body: v.string() })),
          ),
          revision: about("The revision at which the token was read, or 0 for `self`", integer),
        }),
      },
    },
    problems: [...readCodes, "token-not-found"],
    example: {
      after: ["createToken"],
      url: "/tokens/orders-api/explain",
      body: { method: "PUT", path: "/ns/shop/kv/prices/7" },
      status: 200,
      response: {
        allowed: false,
        needs: [{ need: { ns: "shop", on: "keys", may: "write", name: "prices/7" }, allowed: false, rules: [] }],
        invalid: null,
        revision: 2,
      },
    },
  },
  ({ params }) => (params.id === "self" ? [] : [onAll("tokens:read")]),
);

type ExplainCall = Call<typeof explainRoute>;

export const explainServed = (explain: Explain): Served => served(explainRoute, async (call) => respond(call, explain));

async function respond({ params, body, context, env }: ExplainCall, explain: Explain): Responds<typeof explainRoute> {
  const found = params.id === "self" ? null : await visibleToken(context, params.id);
  const holder = found === null ? context.principal : { ...found.value, root: false };
  const request = requestOf(body.value);
  const asking = { ...context, client: undefined, onInitialized: undefined };
  const { needsAnyRule = false, ...explanation } = await explain(request, holder, asking, env);
  const lacks =
    explanation.allowed && (needsAnyRule || explanation.needs.length > 0)
      ? await namespaceNeed(context, holder, request)
      : [];
  const allowed = explanation.allowed && lacks.length === 0;
  const json = { ...explanation, allowed, needs: [...explanation.needs, ...lacks], revision: found?.revision ?? 0 };
  return jsonResponse(json, 200, noStore);
}

function requestOf({ method, path, headers = {}, body }: ExplainCall["body"]["value"]): Request {
  try {
    // Pass the body as bytes, because `Request` would add a `Content-Type` for a string.
    const bytes = body === undefined ? null : new TextEncoder().encode(body);
    return new Request(`http://synod.invalid${path}`, { method, headers, body: bytes });
  } catch (error) {
    throw invalid("the request", error instanceof Error ? error.message : String(error));
  }
}

/** The unmet permission, if the token may not use the namespace. Creating one takes a rule with its exact name (Z4). */
async function namespaceNeed(context: RequestContext, holder: Holder, { url }: Request): Promise<ExplainedNeed[]> {
  const ns = namespaceOf(url);
  const isUsable =
    mayInitialize(holder, ns) ||
    (seesNamespace(holder, ns) &&
      (initializesNothing(partsOf(url).path) || (await namespaceExists(actingAs(inNamespace(context, ns), system)))));
  return isUsable ? [] : [{ need: { ns, on: "namespace", may: "use" }, allowed: false, rules: [] }];
}
