/** Random requests for the registry in Synod's and Consul's API, and in DNS. */
import type { Draws, Generators, QueryValues } from "./draws.ts";
import { allNames } from "./grants.ts";
import type { Sent } from "./site.ts";

const service = (draw: Draws): string => draw.name("services");
const node = (draw: Draws): string => draw.pick(["synod", "host-a", "host-b"]);
/** Root's instances are `i0` to `i5`. */
const instance = (draw: Draws): string => {
  const at = allNames.indexOf(service(draw));
  return `i${at < 0 || draw.chance(0.2) ? draw.whole(0, 7) : at}`;
};
const check = (draw: Draws): string =>
  draw.pick(["disk", "ready", "own", `service:${instance(draw)}:1`, ...draw.several(() => `${instance(draw)}-up`, 6)]);
const agent = (draw: Draws): string => `${draw.chance(0.7) ? "" : `/agent/host-${draw.pick(["a", "b"])}`}/v1/agent`;

/** Mostly an instance that the service has. */
function reference(draw: Draws): { readonly service: string; readonly instance: string } {
  const name = service(draw);
  return { service: name, instance: draw.chance(0.7) && name !== "c" ? `i${allNames.indexOf(name)}` : instance(draw) };
}

const pathOf = (ref: ReturnType<typeof reference>): string => `/services/${ref.service}/${ref.instance}`;

const registration = (draw: Draws): object => ({
  ...{ address: "192.0.2.7", port: 80, ttl: draw.pick([5, 600]) },
  checks: draw.some(
    [
      { kind: "alias", id: "alias", node: node(draw), ...draw.fields({ instance: instance(draw) }, 0.8) },
      { kind: "http", id: "http", url: "https://localhost/green", interval: 10 },
      { kind: "ttl", id: check(draw), ttl: 600 },
    ],
    0.25,
  ),
});

/** Z26 lets a writer learn whether an instance listens at the address that it names. So this names no hidden one. */
const owner = (draw: Draws): Record<string, string> => ({
  "synod-registration": `own@192.0.2.${draw.pick([8, 7])}:80`,
});

const consulCheck = (draw: Draws): object => ({
  ...{ Name: "own", CheckID: check(draw) },
  ...draw.pick([{ TTL: "1h" }, { TTL: "1h" }, { AliasService: instance(draw), AliasNode: node(draw) }]),
});

/** Filters and selectors can test a guess without showing a value. */
function selectors(draw: Draws, ...fields: readonly string[]): string {
  const filter = `${draw.pick(fields)} == "${draw.guess()}"`;
  return draw.chance(0.5)
    ? ""
    : draw.query({ filter, tag: draw.guess(), "node-meta": `colour:${draw.guess()}`, near: node(draw) });
}

const domain = (draw: Draws): string =>
  draw.pick([`${service(draw)}.service`, `${draw.guess()}.${service(draw)}.service`, `${node(draw)}.node`]) + ".synod";

function dnsMessage(draw: Draws): string {
  const labels = domain(draw).replaceAll(
    /([^.]+)\.?/g,
    (_, label: string) => String.fromCodePoint(label.length) + label,
  );
  return `\0\x01\x01\0\0\x01\0\0\0\0\0\0${labels}\0\0${draw.pick(["\x01", "\x10", "\x21"])}\0\x01`;
}

function dnsQuery(draw: Draws): string {
  if (draw.chance(0.3)) return draw.query({}, { dns: Buffer.from(dnsMessage(draw)).toString("base64url") });

  const ct = draw.pick(["application/dns-json", "application/json"]);
  const optional = { ct, cd: 1, do: 1, edns_client_subnet: "192.0.2.0/24", random_padding: "x" };
  return draw.query(optional, { name: domain(draw), type: draw.pick(["A", "SRV", "TXT", "ANY"]) });
}

function lookupQuery(draw: Draws): string {
  const region = (): string => draw.pick(["wnam", "enam", "weur"]);

  // All filters together would seldom leave an instance.
  const filter = draw.pick<QueryValues>([
    {},
    { tag: draw.guess() },
    { "not-tag": draw.guess() },
    { meta: `colour:${draw.guess()}` },
    { region: region() },
    { failover: region() },
  ]);
  const order = draw.pick<QueryValues>([
    { near: region() },
    { order: draw.pick(["name", "weighted", "round-robin"]) },
    { order: "name", cursor: draw.cursor(`${node(draw)}\0${instance(draw)}`) },
  ]);
  const wait = draw.chance(0.3) ? { index: draw.pastRevision(), wait: 1 } : {};
  return draw.read({ health: "any", limit: 1 }, { ...filter, ...order, ...wait });
}

const native: Generators = {
  listServices: (d) => [
    `GET /services${d.read({ ...d.page(), prefix: d.pick(["a", "b"]), counts: true, withoutMaintenance: true })}`,
  ],
  changeInstances: (d) => [
    "POST /services",
    d.pick([
      { register: [{ ...reference(d), ...registration(d) }] },
      { renew: [reference(d)] },
      { deregister: [reference(d)] },
    ]),
  ],
  watchServices: (d) => [`GET /services/-/events?prefix=${d.pick(["", "a", "a-", "b", "b-"])}`],
  watchService: (d) => [`GET /services/${service(d)}/events`],
  lookUpService: (d) => [`GET /services/${service(d)}${lookupQuery(d)}`],
  getInstance: (d) => [`GET ${pathOf(reference(d))}${d.read()}`],
  registerInstance: (d) => {
    const path = pathOf(reference(d));
    if (d.chance(0.7)) return [`PUT ${path}`, registration(d)];
    return [`PUT ${path}?ifOwn=true`, registration(d), owner(d)];
  },
  updateInstance: (d) => {
    const changes = d.pick([{ meta: { colour: d.guess() } }, { address: "192.0.2.7" }, { port: 81 }, registration(d)]);
    if (d.chance(0.6)) return [`PATCH ${pathOf(reference(d))}`, changes];
    // Only a patch that names its process can renew, so it goes to an instance that exists.
    const written = d.seen("instance", "a/i0", "services").replace('","instance":"', "/");
    return [`PATCH /services/${written}`, changes, owner(d)];
  },
  deregisterInstance: (d) => [`DELETE ${pathOf(reference(d))}`],
  startMaintenance: (d) => [`PUT ${pathOf(reference(d))}/maintenance`, { reason: "green" }],
  endMaintenance: (d) => [`DELETE ${pathOf(reference(d))}/maintenance`],
  reportCheck: (d) => {
    const ref = reference(d);
    return [`PUT ${pathOf(ref)}/checks/service:${ref.instance}:1`, { status: "warning", output: d.guess() }];
  },
  listHostChecks: (d) => {
    const wait = d.chance(0.3) ? { since: d.pastRevision(), wait: 1 } : {};
    return [`GET /nodes/${node(d)}/checks${d.query({ address: `192.0.2.${d.whole(1, 2)}` }, wait)}`];
  },
  reportHostResults: (d) => {
    const known = d.seen("hostCheck", `"${instance(d)}","version":"0","id":"${check(d)}"`);
    return ["POST /nodes/synod/results", `{"results":[{"instance":${known},"status":"warning"}]}`];
  },
  resolve: (d) => [`GET /dns-query${dnsQuery(d)}`],
  resolveMessage: (d) => ["POST /dns-query", dnsMessage(d), { "content-type": "application/dns-message" }],
};

/** Often the ttl check of a service that the token may write. */
const checkPath = (draw: Draws, verb: string): string =>
  draw.chance(0.5)
    ? `/v1/agent/check/${verb}/i${allNames.indexOf(draw.permittedName("services:write"))}-up`
    : `${agent(draw)}/check/${verb}/${check(draw)}`;

const reports = ["pass", "warn", "fail", "deregister"].map((verb) => [
  `PUT /v1/agent/check/${verb}/`,
  (d: Draws): Sent => [`${d.pick(["PUT", "GET"])} ${checkPath(d, verb)}`],
]);

const consul: Generators = {
  ...(Object.fromEntries(reports) as Generators),
  "GET /v1/catalog/service/": (d) => [`GET /v1/catalog/service/${service(d)}${selectors(d, "NodeMeta.colour")}`],
  "GET /v1/catalog/services": (d) => [
    `GET /v1/catalog/services${selectors(d, "NodeMeta.colour", "ServiceMeta.colour")}`,
  ],
  "GET /v1/catalog/nodes": (d) => [`GET /v1/catalog/nodes${selectors(d, "Meta.colour")}`],
  "GET /v1/catalog/node/": (d) => [`GET /v1/catalog/node/${node(d)}${selectors(d, "Meta.colour")}`],
  "GET /v1/catalog/node-services/": (d) => [`GET /v1/catalog/node-services/${node(d)}`],
  "GET /v1/health/service/": (d) => [`GET /v1/health/service/${service(d)}${selectors(d, "Node.Meta.colour")}`],
  "GET /v1/health/checks/": (d) => [`GET /v1/health/checks/${service(d)}${selectors(d, "Output")}`],
  "GET /v1/health/state/": (d) => [`GET /v1/health/state/${d.pick(["any", "passing"])}${selectors(d, "Output")}`],
  "GET /v1/health/node/": (d) => [`GET /v1/health/node/${node(d)}${selectors(d, "Output", "Notes")}`],
  "GET /v1/sd/prometheus": (d) => [`GET /v1/sd/prometheus${d.query({ service: service(d) })}`],
  "GET /v1/agent/self": (d) => [`GET ${agent(d)}/self`],
  "GET /v1/agent/services": (d) => [`GET ${agent(d)}/services`],
  "GET /v1/agent/checks": (d) => [`GET ${agent(d)}/checks`],
  "GET /v1/agent/service/": (d) => [`GET ${agent(d)}/service/${instance(d)}`],
  "GET /v1/agent/health/service/id/": (d) => [`GET ${agent(d)}/health/service/id/${instance(d)}`],
  "GET /v1/agent/health/service/name/": (d) => [`GET ${agent(d)}/health/service/name/${service(d)}`],
  "PUT /v1/catalog/register": (d) => [
    "PUT /v1/catalog/register",
    {
      ...{ Node: node(d), Address: "192.0.2.7", SkipNodeUpdate: d.chance(0.85) },
      Service: { ID: instance(d), Service: service(d) },
      ...d.fields({ Check: { CheckID: check(d), Name: "own", ...d.fields({ ServiceID: instance(d) }, 0.7) } }, 0.2),
    },
  ],
  "PUT /v1/catalog/deregister": (d) => [
    "PUT /v1/catalog/deregister",
    { Node: node(d), ...d.fields({ ServiceID: instance(d), CheckID: check(d) }, 0.6) },
  ],
  "PUT /v1/agent/service/register": (d) => [
    `PUT ${agent(d)}/service/register`,
    { ID: instance(d), Name: service(d), ...d.fields({ Address: "192.0.2.7", Check: consulCheck(d) }) },
  ],
  "PUT /v1/agent/check/register": (d) => [
    `PUT ${agent(d)}/check/register`,
    { ...consulCheck(d), ...d.fields({ ServiceID: instance(d) }, 0.8) },
  ],
  "PUT /v1/agent/check/update/": (d) => [`PUT ${checkPath(d, "update")}`, { Status: "warning" }],
  "PUT /v1/agent/service/maintenance/": (d) => [
    `PUT ${agent(d)}/service/maintenance/${instance(d)}?enable=${d.chance(0.5)}`,
  ],
  "PUT /v1/agent/service/deregister/": (d) => [`PUT ${agent(d)}/service/deregister/${instance(d)}`],
  "GET /v1/agent/service/deregister/": (d) => [`GET ${agent(d)}/service/deregister/${instance(d)}`],
  "PUT /v1/agent/maintenance": (d) => [
    `PUT /agent/host-${d.pick(["a", "b"])}/v1/agent/maintenance?enable=${d.chance(0.5)}`,
  ],
};

export const serviceRequests: Generators = { ...native, ...consul };
