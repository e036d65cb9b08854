/** The generators of all routes by subject, and the reasons for the routes and parameters that they leave out. */
import { electionSpace, lockSpace } from "../../../../src/store/shared/key-space.ts";
import type { Draws, Generators } from "./draws.ts";
import type { Subject } from "./grants.ts";
import { jobRequests } from "./job-requests.ts";
import { keyRequests } from "./key-requests.ts";
import { serviceRequests } from "./service-requests.ts";

const name = (draw: Draws): string => draw.name("locks");
const entry = (draw: Draws): string => draw.seen("entry", 'a","token":2', "locks").replace('","token":', "/");
const retried = (draw: Draws): Record<string, string> =>
  draw.fields({ "idempotency-key": `request-${draw.whole(0, 9)}` });

const lockRequests: Generators = {
  listLocks: (d) => [`GET /locks${d.read(d.prefixPage(lockSpace))}`],
  getLock: (d) => [`GET /locks/${name(d)}${d.read()}`],
  takeLock: (d) => [
    `POST /locks/${name(d)}${d.pick(["", "", "z"])}`,
    { ttl: 5, owner: d.guess(), ...d.fields({ wait: 1 }) },
    retried(d),
  ],
  renewLock: (d) => [`PUT /locks/${entry(d)}`],
  releaseLock: (d) => [`DELETE /locks/${entry(d)}`],
  withdrawLockRequest: (d) => [`DELETE /locks/${name(d)}/requests/request-${d.whole(0, 9)}`],
  listElections: (d) => [`GET /elections${d.read(d.prefixPage(electionSpace))}`],
  getLeader: (d) => [`GET /elections/${name(d)}${d.read({}, { waiting: true })}`],
  campaign: (d) => [`POST /elections/${name(d)}`, { ttl: 5, value: d.guess(), ...d.fields({ wait: 1 }) }, retried(d)],
  observeLeader: (d) => [`GET /elections/${name(d)}/observe`],
  proclaim: (d) => [`PUT /elections/${entry(d)}`, d.chance(0.8) ? { value: d.guess() } : undefined],
  resign: (d) => [`DELETE /elections/${entry(d)}`],
  withdrawCampaign: (d) => [`DELETE /elections/${name(d)}/requests/request-${d.whole(0, 9)}`],
};

const demand = (draw: Draws): object => ({
  limit: draw.pick([0, 3, 9]),
  per: draw.pick([1, 86_400]),
  ...draw.fields({ cost: draw.whole(0, 3), reserve: 2 }),
});

const limitRequests: Generators = {
  takeLimit: (d) => [`POST /limits/${d.name("limits")}`, demand(d), retried(d)],
  takeLimits: (d) => ["POST /limits", { calls: d.several(() => ({ name: d.name("limits"), ...demand(d) })) }],
  peekLimit: (d) => [`GET /limits/${d.name("limits")}${d.read({ cost: d.whole(6, 8) }, { limit: 9, per: 86_400 })}`],
  refundLimit: (d) => [`PATCH /limits/${d.name("limits")}`, { refund: d.whole(1, 2) }, retried(d)],
  resetLimit: (d) => [`DELETE /limits/${d.name("limits")}`],
  listLimits: (d) => {
    const { prefix, ...page } = d.prefixPage();
    return [`GET /limits${d.read(page, { prefix })}`];
  },
};

export const generators: Readonly<Record<Subject, Generators>> = {
  keys: keyRequests,
  locks: lockRequests,
  limits: limitRequests,
  jobs: { ...jobRequests, getAttention: () => ["GET /attention?long-wait=0"] },
  services: serviceRequests,
  events: {
    "PUT /v1/event/fire/": (d) => [`PUT /v1/event/fire/${d.name("events")}`, d.guess()],
    "GET /v1/event/list": (d) => [`GET /v1/event/list${d.query({ name: d.name("events") })}`],
  },
  decisions: {
    getDecision: (d) => [`GET /decisions/${d.name("decisions")}${d.query({ wait: 1 })}`],
    listDecisions: (d) => {
      const { prefix, ...page } = d.prefixPage();
      return [`GET /decisions${d.query({ ...page, after: d.name("decisions") }, { prefix })}`];
    },
    decideMany: (d) => [
      "POST /decisions",
      {
        proposals: d.several(() => ({
          id: d.name("decisions"),
          value: d.guess(),
          ...d.fields({ idempotencyKey: `request-${d.whole(0, 9)}` }),
        })),
      },
    ],
    decide: (d) => [`PUT /decisions/${d.name("decisions")}`, d.guess()],
  },
};

/** The routes that tell an operator about other namespaces. */
export const monitorRequests: Generators = {
  getMonitor: (d) => [`${d.pick(["GET", "HEAD"])} /monitor`],
  getAttention: () => ["GET /attention"],
};

/** For each reason, the routes that are not generated. */
export const notGenerated: Readonly<Record<string, RegExp>> = {
  "It needs the WebSockets of the Workers runtime. Its messages are those of /batch.": /^openPipeline$/,
  "It runs the handlers of calls that are generated. test/unit/workers/compat/etcd/batch.test.ts compares them.":
    /^\/v3\/kv\/batch$/,
  "It is another path or method of a call that is generated.":
    /^\/v3\/kv\/(lease\/\w+|compaction)$|^GET \/v1\/agent\/check\//,
  "It reads or replaces all data by design, or freezes a prefix. test/e2e/limited-tokens.slow.test.ts has it.":
    /Backup|Restore|^restoreDecisions$|^replaceLostAcceptors$|Move/,
  "It shows or changes the servers, with counts and sizes of the whole namespace.":
    /Quota$|^(getStatus|getMetrics|getRegions|changeRegions|reloadDoctorReplica)$|^\/v3\/(maintenance|cluster)\/|hashkv$|\/v1\/(status\/|agent\/members)/,
  "It concerns API tokens, which are not data of a namespace.": /Tokens?$|^listNamespaces$|^\/v3\/auth\/|\/v1\/acl\//,
  "Only the root token may use it.": /^deleteNamespace$/,
  "It reads no data.": /Time|^(compareClocks|getIndex|getOpenApi)$|\/datacenters$/,
};

/** For each query parameter that the generator of its route does not send, the reason. A key is like `getKey?revision`. */
export const notSent: Readonly<Record<string, string>> = {};
