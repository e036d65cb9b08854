/** Lists all routes with their parameters, and combines the parameters into requests that are mostly valid. Pure. */
import { apiDocument, operationsOf } from "../../../scripts/api/document.ts";
import { compatRoutes } from "../requests/compat-routes.ts";
import { withReal } from "../requests/driver.ts";
import { fieldsOf, schemaOf, valueAt, withValue, type Draft, type Field } from "../requests/fields.ts";
import { routesOf, type Route } from "../requests/routes.ts";
import type { RandomStream } from "../../support/random-stream.ts";
import type { Transport } from "./connection.ts";
import type { Setting, Values } from "./subjects.ts";

export interface Target {
  readonly route: Route;
  /** The fields of the query and of the body that hold one value, and the headers that every client may choose. */
  readonly parameters: readonly Field[];
  /** The ways to send a complete request. */
  readonly transports: readonly Transport[];
  /** Whether the response is declared as a stream, which begins at once. */
  readonly streams: boolean;
}

/** Consul's API declares no parameters. Any of its reads may be a blocking query. */
const blockingQuery = { query: schemaOf({ index: 1, wait: "", hash: "", stale: "" }) };

/** The other headers are conditions, which would only make the request fail. */
const freeHeaders: readonly unknown[] = ["Last-Event-ID", "Idempotency-Key"];

function isParameter({ at, schema }: Field): boolean {
  if (at[0] === "header") return freeHeaders.includes(at[1]);
  return at[0] !== "path" && at.length > 1 && at.length <= 3 && schema.type !== "object" && schema.type !== "array";
}

/** The path is a variable so that the compiler skips the import: the types of Node and of Workers conflict. */
const etcdRoutes: string = "../../../workers/compat/etcd/routes.ts";

export async function allTargets(): Promise<readonly Target[]> {
  const document = await apiDocument();
  const declared = new Map(operationsOf(document).map(({ request, responses }) => [request, responses]));
  const { isEtcdStream } = (await import(etcdRoutes)) as { readonly isEtcdStream: (path: string) => boolean };

  const transportsOf = ({ name }: Route): readonly Transport[] => {
    if (isEtcdStream(name.replace("POST ", ""))) return ["open-body", "socket", "plain"];
    const responses = declared.get(name) ?? {};
    if (!(101 in responses)) return ["plain"];
    return 200 in responses ? ["plain", "socket"] : ["socket"];
  };
  return [...routesOf(document), ...(await compatRoutes())].map((given) => {
    const more = given.name.startsWith("GET /v1/") ? fieldsOf(given.example, blockingQuery) : [];
    const isNew = ({ at }: Field): boolean => !given.fields.some((one) => one.at.join() === at.join());
    const route = { ...given, fields: [...given.fields, ...more.filter(isNew)] };
    const transports = transportsOf(route);
    const streams =
      transports.includes("socket") || "text/event-stream" in (declared.get(route.name)?.[200]?.content ?? {});
    return { route, parameters: route.fields.filter(isParameter), transports, streams };
  });
}

const nameOf = ({ at }: Field): string => String(at.findLast((key) => typeof key === "string"));

/** The values of parameters whose declaration does not say what is valid. Undefined: the parameter is left out. */
const plainValues: Values = { cursor: undefined, dc: "local", filter: "", "at-least": 1 };

/** Parameters that are valid only beside another one. */
const companions: Readonly<Record<string, (values: Values) => Values>> = {
  "at-least": () => ({ consistency: "session" }),
  "max-age": () => ({ consistency: "local" }),
  previous: ({ nonce }) => ({ nonce }),
  to: ({ from }) => ({ from }),
};

/** A real value if the setting has one, and otherwise one that fits the declaration. */
function valueOf(field: Field, { values }: Setting, random: RandomStream): unknown {
  const { type, enum: choices, minimum = 1, maximum = Infinity } = field.schema;
  const name = nameOf(field);
  // The lowest revision is compacted, once the example of `POST /compaction` has run.
  if (name.endsWith("revision") && random.chance(0.3)) return 1;
  if (name in values) return values[name];
  if (name in plainValues) return plainValues[name];
  if (name === "Idempotency-Key") return `key-${random.whole(0, 2 ** 30)}`;
  if (choices !== undefined) return random.pick(choices);
  // An absent flag is false already.
  if (type === "boolean") return true;
  if (type === "integer" && maximum < Infinity) return random.pick([minimum, Math.min(maximum, Math.max(minimum, 60))]);
  return valueAt(field.drafts[0], field.at);
}

/** The route's example, with the setting's values and the chosen parameters. It waits if the route can. */
export function draftOf({ route }: Target, chosen: readonly Field[], setting: Setting, random: RandomStream): Draft {
  const { values, waits = {} } = setting;
  let draft = withReal(route.example, values);
  for (const field of route.fields)
    if (field.at.length === 2 && nameOf(field) in waits) draft = withValue(draft, field.at, waits[nameOf(field)]);

  for (const field of chosen) {
    // An item of a list is sent as the only one.
    const at = field.at[0] === "query" ? field.at.slice(0, 2) : field.at;
    if (!(nameOf(field) in waits)) draft = withValue(draft, at, valueOf(field, setting, random));
    draft = { ...draft, query: { ...draft.query, ...companions[nameOf(field)]?.(values) } };
  }
  return draft;
}

/** Has half of the flags, but only about one further parameter, because many of those exclude each other. */
export function randomDraft(target: Target, setting: Setting, random: RandomStream): Draft {
  const { route, parameters } = target;
  const chosen = parameters.filter(({ schema }) =>
    random.chance(schema.type === "boolean" ? 0.5 : 1.2 / (parameters.length + 1)),
  );
  // The parameters of the example exclude others too.
  const example = chosen.length > 1 || random.chance(0.5) ? { ...route.example, query: {} } : route.example;
  return draftOf({ ...target, route: { ...route, example } }, chosen, setting, random);
}
