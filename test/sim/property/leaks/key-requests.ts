/** Random requests for keys, leases and sessions in Synod's, etcd's and Consul's API. */
import type { Draws, Generators, QueryValues } from "./draws.ts";
import { counterNames } from "./grants.ts";
import type { Sent } from "./site.ts";

const key = (draw: Draws): string => draw.name("keys");

const range = (draw: Draws): QueryValues =>
  draw.pick<QueryValues>([
    { key: key(draw) },
    { key: key(draw) },
    { prefix: draw.prefix() },
    { from: key(draw), to: key(draw) },
  ]);

/** The bounds and the overflow lie between the hidden values of the two namespaces. */
const addition = (draw: Draws): object => ({
  add: {
    key: draw.pick([...counterNames, key(draw)]),
    ...draw.pick([{ by: 1 }, { by: -2, min: 0 }, { by: 1, max: 2 }, { by: Number.MAX_SAFE_INTEGER - 1 }]),
  },
});

export function operation(draw: Draws): object {
  const value = draw.chance(0.8) ? { value: draw.guess() } : { keepValue: true };
  return draw.pick([
    { put: { key: key(draw), ...value, ...draw.fields({ lease: draw.lease(), previous: true }, 0.2) } },
    { delete: { ...range(draw), ...draw.fields({ previous: true }) } },
    { get: { ...range(draw), ...draw.fields({ countOnly: true, sort: "value", revision: draw.pastRevision() }, 0.2) } },
    addition(draw),
    { txn: { if: [{ ...range(draw), value: { equal: draw.guess() } }] } },
  ]);
}

function conditions(draw: Draws): Record<string, string> {
  const [name, token] = draw.seen("entry", 'a","token":2').split('","token":');
  const match = draw.pick([{ "if-match": `"${draw.pastRevision()}"` }, { "if-none-match": "*" }, {}, {}]);
  return { ...match, ...draw.fields({ "if-lock": `${name};${token}`, "if-election": `${name};${token}` }, 0.08) };
}

/** A read of a past revision takes no level of consistency. */
const pastOrPresent = (draw: Draws, optional: QueryValues = {}): string =>
  draw.chance(0.3) ? draw.query(optional, { revision: draw.pastRevision() }) : draw.read(optional);

/** One instant has passed, and one is far away. */
const instants = [Date.UTC(2020, 0), Date.UTC(2040, 0)];

const lifetime = (draw: Draws): QueryValues =>
  draw.pick<QueryValues>([
    {},
    {},
    { lease: draw.lease() },
    { ttl: draw.pick([5, 600]) },
    { keepTtl: true },
    { expires: draw.pick(instants) },
  ]);

function watchQuery(draw: Draws): string {
  const start = draw.pick<QueryValues>([{ revision: 1 }, { place: draw.whole(1, 12) }]);
  const optional = { events: draw.pick(["put", "delete"]), times: true };
  return draw.query(optional, { ...range(draw), ...start, previous: true });
}

const native: Generators = {
  getKey: (d) => [`GET /kv/${key(d)}${pastOrPresent(d)}`],
  putKey: (d) => [`PUT /kv/${key(d)}${d.query({}, lifetime(d))}`, d.guess(), conditions(d)],
  deleteKey: (d) => [`DELETE /kv/${key(d)}`, undefined, conditions(d)],
  listKeys: (d) => [`GET /kv${pastOrPresent(d, { ...d.prefixPage("k"), separator: "-", keysOnly: true })}`],
  listFlags: (d) => {
    const prefix = d.prefix();
    return [`GET /flags${d.query({ revision: d.pastRevision(), cursor: d.cursor(`${prefix}0`) }, { prefix })}`];
  },
  transact: (d) => {
    const branch = d.pick(["then", "then", "else"]);
    // Only a transaction without writes takes a level of consistency.
    if (d.chance(0.25)) return [`POST /txn${d.read()}`, { [branch]: [{ get: { key: key(d) } }] }];
    return ["POST /txn", { [branch]: d.several(() => operation(d), 2) }];
  },
  batch: (d) => {
    const one = (): object =>
      d.pick([
        { put: { key: key(d), value: d.guess() } },
        { get: { key: key(d) } },
        { delete: { key: key(d) } },
        addition(d),
      ]);
    const operations = d.several(one);
    const hasRead = operations.some((each) => "get" in each);
    return [`POST /batch${hasRead ? d.read() : ""}`, { operations }];
  },
  watch: (d) => [`GET /watch${watchQuery(d)}`],
  listLeases: (d) => [`GET /leases${d.read(d.page(d.lease()))}`],
  grantLease: (d) => ["POST /leases", { ttl: d.pick([5, 600]), ...d.fields({ id: d.pick(["7", "8"]) }) }],
  getLease: (d) => [`GET /leases/${d.lease()}${d.read({}, { keys: true })}`],
  renewLease: (d) => [`PUT /leases/${d.lease()}`],
  revokeLease: (d) => [`DELETE /leases/${d.lease()}`],
  compact: (d) => ["POST /compaction", { revision: d.whole(1, 3) }],
};

const etcdRange = (draw: Draws): object => ({
  key: btoa(key(draw)),
  ...draw.fields({ range_end: btoa(draw.pick(["\0", "a.", "b", "b.", "c"])) }),
});
const etcdPut = (draw: Draws): object => ({
  key: btoa(key(draw)),
  ...(draw.chance(0.8) ? { value: btoa(draw.guess()) } : { ignore_value: true }),
  ...draw.fields({ prev_kv: true, lease: draw.lease() }, 0.2),
});
const etcdDelete = (draw: Draws): object => ({ ...etcdRange(draw), ...draw.fields({ prev_kv: true }) });

function etcdTransaction(draw: Draws): object {
  const compare = draw.some([{ ...etcdRange(draw), target: "VALUE", value: btoa(draw.guess()) }], 0.4);
  const one = (): object =>
    draw.pick([
      { request_put: etcdPut(draw) },
      { request_range: etcdRange(draw) },
      { request_delete_range: etcdDelete(draw) },
    ]);
  return { compare, [draw.pick(["success", "failure"])]: draw.several(one, 2) };
}

/** Root's entry in an election, with the revision that created it. */
const leader = (draw: Draws): object =>
  draw.pick(
    ["a", "b"].map((name, at) => ({
      name: btoa(name),
      key: btoa(`${name}/7`),
      rev: 10 + at,
      ...draw.fields({ lease: draw.lease() }),
    })),
  );

/** Nobody else waits for these names, so the request does not wait. */
const freeName = (draw: Draws): string => btoa(`${draw.pick(["a", "a-", "b", "b-"])}${draw.revision}`);

const etcdBodies: Readonly<Record<string, (draw: Draws) => object>> = {
  "kv/range": (d) => ({ ...etcdRange(d), ...d.fields({ count_only: true, revision: d.pastRevision() }) }),
  "kv/put": etcdPut,
  "kv/deleterange": etcdDelete,
  "kv/txn": etcdTransaction,
  "lease/grant": (d) => ({ TTL: d.pick([5, 600]), ...d.fields({ ID: d.pick(["7", "8"]) }) }),
  "lease/revoke": (d) => ({ ID: d.lease() }),
  "lease/timetolive": (d) => ({ ID: d.lease(), keys: true }),
  "lease/leases": () => ({}),
  "lease/keepalive": (d) => ({ ID: d.lease() }),
  "lock/lock": (d) => ({ name: freeName(d), ...d.fields({ lease: d.lease() }) }),
  "lock/unlock": (d) => ({ key: btoa(key(d)) }),
  "election/campaign": (d) => ({ name: freeName(d), value: btoa(d.guess()), ...d.fields({ lease: d.lease() }) }),
  "election/proclaim": (d) => ({ leader: leader(d), value: btoa(d.guess()) }),
  "election/resign": (d) => ({ leader: leader(d) }),
  "election/leader": (d) => ({ name: btoa(d.pick(["a", "b"])) }),
  "election/observe": (d) => ({ name: btoa(d.pick(["a", "b"])) }),
  watch: (d) => ({ create_request: { ...etcdRange(d), start_revision: 1, prev_kv: true } }),
};

const etcd: Generators = Object.fromEntries(
  Object.entries(etcdBodies).map(([name, body]) => [`/v3/${name}`, (d: Draws): Sent => [`POST /v3/${name}`, body(d)]]),
);

const writingVerbs = ["set", "set", "cas", "lock", "unlock", "delete", "delete-cas", "delete-tree"];
const readingVerbs = ["get", "get-or-empty", "get-tree", "check-index", "check-session", "check-not-exists"];

function consulStep(draw: Draws): object {
  const Verb = draw.pick(draw.chance(0.7) ? writingVerbs : readingVerbs);
  const Key = Verb.endsWith("-tree") ? draw.prefix() : key(draw);
  const guess = { Value: btoa(draw.guess()), ...draw.fields({ Flags: draw.whole(1, 2) }) };
  return { KV: { Verb, Key, ...guess, Index: draw.pastRevision(), Session: draw.session() } };
}

const consul: Generators = {
  "GET /v1/kv/": (d) => [
    `GET /v1/kv/${d.pick([key(d), `${key(d)}?raw`, `${d.prefix()}?recurse`, `${d.prefix()}?keys&separator=-`])}`,
  ],
  "PUT /v1/kv/": (d) => {
    const how = ["", "", "flags=1", `cas=${d.pastRevision()}`, `acquire=${d.session()}`, `release=${d.session()}`];
    return [`PUT /v1/kv/${key(d)}?${d.pick(how)}`, d.guess()];
  },
  "DELETE /v1/kv/": (d) => [
    `DELETE /v1/kv/${d.pick([key(d), `${key(d)}?cas=${d.pastRevision()}`, `${d.prefix()}?recurse`])}`,
  ],
  "PUT /v1/txn": (d) => ["PUT /v1/txn", d.several(() => consulStep(d), d.pick([1, 1, 3]))],
  "PUT /v1/session/create": (d) => [
    "PUT /v1/session/create",
    { TTL: d.pick(["10s", "1h"]), ...d.fields({ Behavior: "delete", Checks: [`service:i${d.whole(0, 5)}:1`] }) },
  ],
  "PUT /v1/session/destroy/": (d) => [`PUT /v1/session/destroy/${d.session()}`],
  "PUT /v1/session/renew/": (d) => [`PUT /v1/session/renew/${d.session()}`],
  "GET /v1/session/info/": (d) => [`GET /v1/session/info/${d.session()}`],
  "GET /v1/session/node/": () => ["GET /v1/session/node/synod"],
  "GET /v1/session/list": () => ["GET /v1/session/list"],
};

export const keyRequests: Generators = { ...native, ...etcd, ...consul };
