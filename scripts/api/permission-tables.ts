/** The tables of docs/reference/permissions.md, from the declarations of all APIs. */
import { permissions as consul } from "../../workers/compat/consul/permissions.ts";
import { calls, probes, type EtcdPermission } from "../../workers/compat/etcd/permissions.ts";
import type { Need } from "../../workers/http/routing/permissions.ts";
import { operationsOf, type ApiDocument } from "./document.ts";

type Declared = readonly (readonly [request: string, permission: EtcdPermission])[];

const scopes: Readonly<Record<Need["scope"], string>> = {
  path: "on the name in the path",
  query: "on the name or range in the query",
  body: "as needed for each name in the request",
  messages: "as needed for each name in a message",
  header: "on the name in the header",
  own: "on at least one name",
  visible: "on an item, or the list leaves that item out",
  namespace: "on the whole namespace",
  tokens: "in each namespace that the other API token's rules name",
};

const plain = {
  "any-token": "any valid API token",
  "any-rule": "any rule for the namespace",
  "no-token": "no API token",
  "no-token-without-namespace": "no API token. If the path begins with `/ns/`: any rule for that namespace",
} as const;

function textOf(permission: EtcdPermission): string {
  if (typeof permission === "string") return plain[permission];
  const { scope, rights, also = {} } = permission;
  const actions = `${rights.map((one) => `\`${one}\``).join(", ")} ${scopes[scope]}`;
  const further = Object.entries(also).map(([part, need]) => `. With \`${part}\`: ${textOf(need)}`);
  return (
    (rights.length === 0 && scope === "own" ? "the lease or session must belong to the API token" : actions) +
    further.join("")
  );
}

function declaredIn(document: ApiDocument, api: string | undefined): Declared {
  if (api === "etcd") return Object.entries({ ...calls, ...probes });
  if (api === "consul") {
    return Object.entries(consul).flatMap(([name, methods]) =>
      Object.entries<EtcdPermission>(methods).map(([method, one]) => [`${method} ${name}`, one] as const),
    );
  }
  return operationsOf(document).map((one) => [one.request, Reflect.get(one, "x-permission") as EtcdPermission]);
}

/** Requests with the same permission share a row. */
export const permissionsTable = (document: ApiDocument, [api]: readonly string[]): readonly (readonly string[])[] => [
  ["Request", "Needs"],
  ...[...Map.groupBy(declaredIn(document, api), ([, permission]) => textOf(permission))].map(([text, same]) => [
    same.map(([request]) => `\`${request}\``).join(", "),
    text,
  ]),
];
