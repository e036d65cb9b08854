/** `GET /decisions`: lists the decisions that have a value, in pages (SPEC P12). */
import * as v from "valibot";
import { revision } from "../../../../src/support/brand.ts";
import { byteString, bytesOf, textOf, utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { onPrefix } from "../../../../src/tokens/needs.ts";
import { cursorField, fields, named } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { encodeCursor, foreignCursor, nameCursorParameter } from "../../../http/routing/cursors.ts";
import { textParameter, wholeParameter } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { listDecisions } from "../reading/listing.ts";
import { codes, decisionSchema, example, toJson } from "./decision-json.ts";

const { decisionIdBytes, defaultPageKeys, pageKeys } = limits.requests;

const prefixParameter = textParameter(
  "prefix",
  "Lists only the decisions whose ids begin with this text",
  decisionIdBytes,
);
const afterParameter = textParameter(
  "after",
  "Lists only the decisions whose ids sort after this text. Ids sort by their bytes, so `log/10` comes before `log/9`",
  decisionIdBytes,
);
const limitParameter = wholeParameter(
  "limit",
  `The maximum number of decisions in one page. By default ${defaultPageKeys}`,
  1,
  pageKeys,
);
const cursorParameter = nameCursorParameter((after) =>
  after.length > decisionIdBytes ? null : textOf(bytesOf(after)),
);

const listRoute = route(
  {
    id: "listDecisions",
    method: "GET",
    path: "/decisions",
    about: "list the decisions that have a value",
    permission: needs("query", "decisions:read"),
    parameters: [prefixParameter, limitParameter, cursorParameter, afterParameter],
    responses: {
      200: {
        about: "A page of decisions, sorted by id. Even an empty page may have a cursor for a further page",
        json: named("DecisionPage", fields({ decisions: v.array(decisionSchema), cursor: cursorField })),
      },
    },
    problems: [...codes, "invalid-cursor", "catching-up"],
    example: {
      after: ["decide"],
      url: "/decisions?prefix=col",
      status: 200,
      response: { decisions: [example], cursor: null },
    },
  },
  ({ query }) => [onPrefix("decisions:read", query.get(prefixParameter) ?? "")],
);

export const listServed: Served = served(listRoute, list);

async function list({ query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  const [prefix, continued] = [query.get(prefixParameter) ?? "", query.get(cursorParameter)];
  if (continued !== null && !continued.startsWith(prefix)) throw foreignCursor();
  const after = continued ?? query.get(afterParameter);
  const { found, next } = await listDecisions(context, prefix, after, query.get(limitParameter) ?? defaultPageKeys);
  const cursor = next === null ? null : encodeCursor({ revision: revision(0), after: byteString(utf8(next)) });
  const decisions = found.map(({ id, decided }) => toJson(id, decided));
  return jsonResponse({ decisions, cursor }, 200, { "cache-control": "no-store" });
}
