/** The tables of docs/reference/tokens.md, from the declarations of all APIs. */
import { permissions as consul } from "../../workers/compat/consul/permissions.ts";
import { calls, probes, type EtcdPermission } from "../../workers/compat/etcd/permissions.ts";
import type { Need } from "../../workers/http/routing/permissions.ts";
import { operationsOf, type ApiDocument } from "./document.ts";

type Declared = readonly (readonly [request: string, permission: EtcdPermission])[];

/**
 * `pattern` is matched with a permission and a request, as in `keys:read GET /kv`. `phrase` follows the permission in
 * the table. `condition` says when a request needs a permission that is not the first of its row.
 */
type Target = readonly [pattern: RegExp, phrase: string, condition?: string];

const activeCheck: Target = [/^services:check/, "on that service", "For an `http`, `tcp`, `grpc` or `command` check"];
const dnsName: Target = [
  /dns-query/,
  "on the service that the DNS query names. A query for a node needs the permission on one service of that node",
];
const keyOperations: readonly Target[] = [
  [/^keys:write/, "on each key or range that an operation changes"],
  [/^keys:read/, "on that key or range", "If an operation reads, compares or returns a key or range"],
];

/** What each permission must cover. The first match applies, and a row has its phrases in the order of this list. */
const targets: Readonly<Record<Need["scope"], readonly Target[]>> = {
  path: [
    [
      /GET kv\//,
      "on the key in the path. With `?recurse` or `?keys`, the permission must cover some part of the prefix, and the response leaves out the other keys",
    ],
    [/DELETE kv\//, "on the key in the path. With `?recurse`, the permission must cover the whole prefix"],
    [/^keys/, "on the key in the path"],
    [/^locks/, "on the lock or election in the path"],
    [/^limits/, "on the rate limit in the path"],
    [/^decisions/, "on the decision in the path"],
    [/^events/, "on the event name in the path"],
    [/ \/jobs\//, "on the job's queue"],
    [/ \/runs\//, "on the run's workflow"],
    [/ \/queues\//, "on the queue in the path"],
    [/ \/workflows\//, "on the workflow in the path"],
    [/ \/schedules\//, "on the schedule in the path"],
    [/ agent\/check\//, "on the service that the check belongs to"],
    [/ agent\/(service|health\/service\/id)\//, "on the service that the instance belongs to"],
    [/^services:(read|write)/, "on the service in the path"],
    activeCheck,
  ],
  query: [
    dnsName,
    [/ \/metrics$/, "on that name"],
    [/^keys/, "on every key that the query can select, including keys that do not exist yet"],
    [/^decisions/, "on the whole `prefix` in the query, or on all decisions if the query has no prefix"],
    [/^limits/, "on the whole `prefix` in the query, or on all rate limits if the query has no prefix"],
    [/^services/, "on the whole `prefix` in the query, or on all services if the query has no prefix"],
  ],
  body: [
    dnsName,
    [/ (lock\/lock|election\/(campaign|leader|observe))$/, "on the prefix `<name>/` of the lock or election"],
    [/ (lock\/unlock|election\/(proclaim|resign))$/, "on the key in the request"],
    [/^keys:write kv\/put$/, "on the key in the request"],
    [/^keys:write kv\/deleterange$|kv\/range$/, "on the key or the whole range in the request"],
    [/^keys:read kv\/(put|deleterange)$/, "on each key that the request can change", "With `prev_kv`"],
    ...keyOperations,
    [/^decisions/, "on each decision in the request"],
    [/^limits/, "on each rate limit in the request"],
    [/^jobs:work/, "on the queue of each reported job, and on the queue in `claim`"],
    [/^jobs:add .*\/attempts/, "on the queue of each follow-up job"],
    [/^jobs:manage .*\/attempts/, "on that job's queue"],
    [
      / \/schedules\//,
      "on the queue or workflow that the schedule starts, and on each queue that such a workflow uses",
    ],
    [/ \/(workflows|runs)\//, "on each queue that the workflow uses"],
    [
      /^services:read/,
      "on the service of the alias's target, or on all services if the target is a node or does not exist",
    ],
    [/ \/nodes\//, "on the service of each reported check. A check of the node itself needs it on all services"],
    [/^services:write POST \/services/, "on the service of each instance in the request"],
    [/^services:write/, "on the service of each instance or check that the request changes"],
    activeCheck,
  ],
  messages: [[/ watch$/, "on the key or the whole range of each watch"], ...keyOperations],
  header: [],
  own: [
    [
      /session\/create/,
      "on at least one key, no matter which. If the session depends on a health check, the token must also be allowed to read that check",
    ],
    [/^keys/, "on at least one key, no matter which"],
  ],
  visible: [
    [/^jobs.*\/attention/, "on a queue or workflow, to see its problems"],
    [/^services.*\/attention/, "on that service", "To see the problems of a service"],
    [/^locks.*\/attention/, "on that lock", "To see the problems of a lock"],
    [
      /^store.*\/attention/,
      "in the namespace. The response leaves out the problems that the token may not see",
      "To see the problems of Synod itself",
    ],
    [
      /sd\/prometheus/,
      "on each service that `?service` names. Without that parameter, the response has only the services that the token may read",
    ],
    [/^services/, "on a service, to see its instances and checks. The response leaves out the other services"],
    [/^locks/, "on a lock or election, to see it in the list. The list leaves out the others"],
    [/^jobs/, "on a queue, workflow or schedule, to see it in the list. The list leaves out the others"],
    [
      /^events/,
      "on the event name in `?name`. Without that parameter, the list has only the events that the token may read",
    ],
  ],
  namespace: [
    [/^services/, "on all services"],
    [/^(store|operator)/, "in the namespace"],
  ],
  tokens: [
    [/GET \/tokens$/, "in every namespace for which another token has a rule, to see that token in the list"],
    [/\/explain$/, "in every namespace for which the token `{id}` has a rule. The id `self` needs no permission"],
    [/^tokens:read/, "in every namespace for which the token `{id}` has a rule"],
    [
      /^tokens:write/,
      "in every namespace for which the created, changed or revoked token has a rule. [Further conditions](tokens.md#passing-permissions-on) keep a token from granting more than it has",
    ],
  ],
};

/** When a request has the further needs of `also`. An empty text means always. Other parts read as "With `part`". */
const conditions: Readonly<Record<string, string>> = {
  lease: "If the request names a lease",
  Session: "If an operation names a session",
  push: "To set a `push` URL",
  onConflict: 'For a job with `onConflict: "replace"`',
  jobs: "With follow-up `jobs`",
  alias: "For an `alias` check",
  node: "To change a node or a check of the node itself",
  steps: "",
  target: "",
  prefix: "",
};

const plain = {
  "any-token": "any valid API token",
  "any-rule": "any rule for the namespace",
  "root-token": "the root token",
  "no-token": "no API token",
  "no-token-without-namespace":
    "no API token. If the path begins with `/ns/`, the request needs a token with any rule for that namespace",
} as const;

const alsoNeeds = (condition = ""): string =>
  condition === "" ? "The token also needs" : `${condition}, the token also needs`;

/** @throws {Error} if `targets` has no phrase for one of the permissions. */
function rightsText({ scope, rights }: Need, request: string): string {
  const targetOf = (right: string): Target => {
    const found = targets[scope].find(([pattern]) => pattern.test(`${right} ${request}`));
    if (found === undefined)
      throw new Error(
        `no phrase for ${right} in ${request}: add one to \`targets\` in scripts/api/permission-tables.ts`,
      );
    return found;
  };
  const groups = Map.groupBy(rights, targetOf);
  return targets[scope]
    .filter((target) => groups.has(target))
    .map((target, at) => {
      const [, phrase, condition] = target;
      const text = `${(groups.get(target) ?? []).map((right) => `\`${right}\``).join(" and ")} ${phrase}`;
      return at === 0 ? text : `${alsoNeeds(condition)} ${text}`;
    })
    .join(". ");
}

/** @param owned what the API calls the things that belong to an API token. */
function textOf(permission: EtcdPermission, request: string, owned: "lease" | "session"): string {
  if (typeof permission === "string") return plain[permission];
  if (permission.rights.length === 0) return `${plain["any-rule"]}. A token can see and use only its own ${owned}s`;
  const further = Object.entries(permission.also ?? {}).map(([part, need]) => {
    const condition = conditions[part] ?? `With \`${part}\``;
    if (need.rights.length === 0) return `${condition}, the ${owned} must belong to the token`;
    return `${alsoNeeds(condition)} ${rightsText(need, request)}`;
  });
  return [rightsText(permission, request), ...further].join(". ");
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

interface SharedNeed {
  readonly subject: string;
  readonly text: string;
  /** What a route's row says instead of `text`. */
  readonly reference: string;
}

const [, checkPhrase, checkCondition] = activeCheck;
const activeCheckText = `${alsoNeeds(checkCondition)} \`services:check\` ${checkPhrase}`;
const aliasText = rightsText({ scope: "body", rights: ["services:read"] }, "POST /services");

/** Long texts that many rows would repeat. A row whose text differs in any word keeps its own text. */
const sharedNeeds: readonly SharedNeed[] = [
  {
    subject: "operations on keys",
    text: rightsText({ scope: "body", rights: ["keys:write", "keys:read"] }, "POST /txn"),
    reference: "`keys:write` or `keys:read`, or both, [depending on the operations](#shared-requirements)",
  },
  {
    subject: "health checks that it registers for a service",
    text: `${activeCheckText}. ${alsoNeeds(conditions["alias"])} ${aliasText}`,
    reference: "Some health checks need [further permissions](#shared-requirements)",
  },
];

export const sharedNeedsTable = (): readonly (readonly string[])[] => [
  ["A request with", "Needs"],
  ...sharedNeeds.map(({ subject, text }) => [subject, text]),
];

/** Leaves out what the page states once, before its tables. */
function withoutSharedText(text: string, api: string | undefined): string {
  const linked = sharedNeeds.reduce((row, shared) => row.replace(shared.text, shared.reference), text);
  const short = linked.replaceAll("` in the namespace", "`");

  // Only the native routes show the name in their path, as in `/queues/{queue}`.
  return api === "native" ? short.replaceAll(/` on the [a-z ]+ in the path/g, "`") : short;
}

/** Requests with the same text share a row. */
export const permissionsTable = (document: ApiDocument, [api]: readonly string[]): readonly (readonly string[])[] => [
  ["Request", "Needs"],
  ...[
    ...Map.groupBy(declaredIn(document, api), ([request, permission]) =>
      textOf(permission, request, api === "consul" ? "session" : "lease"),
    ),
  ].map(([text, same]) => [same.map(([request]) => `\`${request}\``).join(", "), withoutSharedText(text, api)]),
];
