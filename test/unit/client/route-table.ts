/** For each route of the API, by its id: how the library and the command use it, or why they do not. */
import type { Synod } from "../../../src/client/index.ts";

/** Calls the method. The test lets 20 s pass, so renewals count. */
type Method = (synod: Synod) => unknown;
/** Arguments of `synod` whose first request goes to the route, or a command that uses it while it runs. */
type Verb = string | { readonly during: string };
export interface Reason {
  readonly reason: string;
}

const inBatch = { reason: "the operation goes through /batch, which also takes keys that no URL can contain" };
const byLookup = { reason: "changes of a service are followed by lookups that wait, which honour the filters" };
const ofMoves = { reason: "only `synod move` records moves, in an order that loses no write" };
const ofQuota = { reason: "for operators; `status` shows the usage to programs" };
const ofBackups = { reason: "for operators, who use `synod backup` and `synod restore`" };
const ofHosts = { reason: "only `synod check` runs checks on a host" };
const ofResolvers = { reason: "for DNS resolvers; programs look up services" };
const forOperators = { reason: "for operators; a program knows the names that it uses" };
const forPrometheus = { reason: "Prometheus is its client; programs read /status and /queues" };
const aboutAccess = { reason: "a program is given its token and its namespace" };
const aboutApi = { reason: "describes the API to people and generators" };

const job = "mail:2-0";
const instance = { instance: "web-1", address: "10.0.0.1", port: 80 };
const givenUp = (): AbortSignal => {
  const controller = new AbortController();
  queueMicrotask(() => controller.abort());
  return controller.signal;
};

export const table: Readonly<Record<string, readonly [library: Method | Reason, command: Verb | Reason]>> = {
  getKey: [inBatch, inBatch],
  putKey: [inBatch, inBatch],
  deleteKey: [inBatch, inBatch],
  listKeys: [(synod) => synod.list(""), "kv list"],
  transact: [(synod) => synod.txn({}), "kv delete --prefix a"],
  batch: [(synod) => synod.put("a", "1"), "kv put a 1"],
  listFlags: [{ reason: "programs read flags with a client of Consul" }, { during: "export" }],
  openPipeline: [{ reason: "the module synod/pipeline is its client" }, { reason: "a command sends few requests" }],
  compact: [(synod) => synod.compact(2), "compact 2"],
  watch: [(synod) => synod.watch({ key: "a" }).next(), { during: "watch" }],

  getBackupPage: [ofBackups, { during: "backup" }],
  recordBackup: [ofBackups, { during: "backup" }],
  listStoredBackups: [ofBackups, { during: "backup" }],
  getStoredBackupFile: [ofBackups, { during: "backup" }],
  replaceLostAcceptors: [ofBackups, { during: "restore" }],
  beginRestore: [ofBackups, { during: "restore" }],
  stageRestorePage: [ofBackups, { during: "restore" }],
  restoreDecisions: [ofBackups, { during: "restore" }],
  finishRestore: [ofBackups, { during: "restore" }],
  cancelRestore: [ofBackups, { during: "restore" }],

  listMoves: [ofMoves, "move --list"],
  putMove: [ofMoves, { during: "move" }],
  deleteMove: [ofMoves, { during: "move" }],
  deleteMovedKeys: [ofMoves, { during: "move" }],
  getQuota: [ofQuota, "quota"],
  setQuota: [ofQuota, "quota 500MB"],
  resetQuota: [ofQuota, "quota default"],

  listLeases: [(synod) => synod.leases().next(), "leases list"],
  grantLease: [(synod) => synod.grantLease(), "leases grant"],
  getLease: [(synod) => synod.leaseInfo("7"), "leases get 7"],
  renewLease: [(synod) => synod.lease(), "leases renew 7"],
  revokeLease: [(synod) => synod.revokeLease("7"), "leases revoke 7"],

  takeLimit: [
    { reason: "`limit` sends `POST /limits`, which concurrent calls share" },
    { reason: "`synod limit take` uses the library" },
  ],
  takeLimits: [(synod) => synod.limit("a", { limit: 5, per: 60 }), "limit take a --limit 5 --per 60"],
  peekLimit: [(synod) => synod.peekLimit("a", { limit: 5, per: 60 }), "limit peek a --limit 5 --per 60"],
  refundLimit: [(synod) => synod.refundLimit("a"), "limit refund a"],
  resetLimit: [(synod) => synod.resetLimit("a"), "limit reset a"],
  listLimits: [(synod) => synod.limits().next(), "limit list"],

  listLocks: [forOperators, "locks list"],
  getLock: [(synod) => synod.lockInfo("a"), "locks get a"],
  takeLock: [(synod) => synod.lock("a"), { during: "lock" }],
  renewLock: [(synod) => synod.lock("a"), { during: "lock" }],
  releaseLock: [(synod) => synod.breakLock("a"), "locks break a 2"],
  withdrawLockRequest: [(synod) => synod.lock("a", { signal: givenUp() }), { during: "lock" }],
  listElections: [forOperators, "elections list"],
  getLeader: [(synod) => synod.electionInfo("a"), "elections get a"],
  campaign: [(synod) => synod.stand("a", { value: "1" }), { during: "elect" }],
  observeLeader: [(synod) => synod.leader("a").next(), "elections watch a"],
  proclaim: [async (synod) => (await synod.stand("a", { value: "1" })).proclaim("2"), { during: "elect" }],
  resign: [(synod) => synod.breakElection("a"), "elections break a 2"],
  withdrawCampaign: [(synod) => synod.stand("a", { value: "1", signal: givenUp() }), { during: "elect" }],

  listQueues: [(synod) => synod.queues().next(), "queue list"],
  getQueue: [(synod) => synod.queue("a").get(), "queue get a"],
  setQueue: [(synod) => synod.queue("a").put({}), { reason: "`synod queue set` keeps the other settings" }],
  updateQueue: [(synod) => synod.queue("a").update({}), "queue set a --attempts 1"],
  deleteQueue: [(synod) => synod.queue("a").delete(), "queue delete a"],
  pauseQueue: [(synod) => synod.queue("a").pause(), "queue pause a"],
  resumeQueue: [(synod) => synod.queue("a").resume(), "queue resume a"],
  addJobs: [(synod) => synod.enqueue("a", 1), "enqueue a 1"],
  listJobs: [(synod) => synod.queue("a").jobs("dead").next(), "queue jobs a"],
  deleteJobs: [(synod) => synod.queue("a").clear("dead"), "queue clear a --state dead"],
  retryJobs: [(synod) => synod.queue("a").retry(), "queue retry a"],
  claimJobs: [(synod) => synod.work("a", { sigterm: false }, () => 1).finished, { during: "work" }],
  reportAttempts: [(synod) => synod.work("a", { sigterm: false }, () => 1).finished, { during: "work" }],
  getJob: [(synod) => synod.job(job), `job get ${job}`],
  cancelJob: [(synod) => synod.cancelJob(job), `job cancel ${job}`],
  promoteJob: [(synod) => synod.promoteJob(job), `job promote ${job}`],
  retryJob: [(synod) => synod.retryJob(job), `job retry ${job}`],

  listWorkflows: [(synod) => synod.workflows().next(), "workflow list"],
  getWorkflow: [(synod) => synod.workflow("a").get(), "workflow get a"],
  setWorkflow: [(synod) => synod.workflow("a").put({}), "workflow put a package.json"],
  deleteWorkflow: [(synod) => synod.workflow("a").delete(), "workflow delete a"],
  startRun: [(synod) => synod.workflow("a").start(), "run start a 1"],
  listRuns: [(synod) => synod.workflow("a").runs().next(), "run list a"],
  getRun: [(synod) => synod.run(job).get(), `run get ${job}`],
  cancelRun: [(synod) => synod.run(job).cancel(), `run cancel ${job}`],
  getStep: [(synod) => synod.run(job).parts("a").next(), `run parts ${job} a`],
  retryRun: [(synod) => synod.run(job).retry(), `run retry ${job}`],
  sendEvent: [(synod) => synod.run(job).send("a"), `run send ${job} a 1`],

  listSchedules: [(synod) => synod.schedules().next(), "schedule list"],
  getSchedule: [(synod) => synod.schedule("a").get(), "schedule get a"],
  setSchedule: [
    (synod) => synod.schedule("a").put({ every: 60, job: { queue: "a" } }),
    "schedule put a --every 60 --queue a",
  ],
  deleteSchedule: [(synod) => synod.schedule("a").delete(), "schedule delete a"],
  pauseSchedule: [(synod) => synod.schedule("a").pause(), "schedule pause a"],
  resumeSchedule: [(synod) => synod.schedule("a").resume(), "schedule resume a"],
  startSchedule: [(synod) => synod.schedule("a").start(), "schedule start a"],

  getDecision: [(synod) => synod.decision("a"), "decide a"],
  decide: [(synod) => synod.decide("a", "1"), "decide a 1"],
  decideMany: [
    (synod) => Promise.all([synod.decide("a", "1"), synod.decide("b", "1")]),
    { reason: "`synod decide` makes one proposal" },
  ],
  listDecisions: [(synod) => synod.decisions().next(), "decisions"],

  listServices: [(synod) => synod.services().next(), "services"],
  changeInstances: [(synod) => synod.register("web", instance), { reason: "`synod instance` changes one at a time" }],
  watchServices: [byLookup, byLookup],
  watchService: [byLookup, byLookup],
  lookUpService: [(synod) => synod.service("web").instances(), "services web"],
  getInstance: [(synod) => synod.service("web").instance("a"), "instance get web a"],
  registerInstance: [(synod) => synod.register("web", instance), "instance put web a package.json"],
  updateInstance: [
    async (synod) => (await synod.register("web", instance)).update({ tags: ["a"] }),
    "instance set web a --weight 5",
  ],
  deregisterInstance: [(synod) => synod.service("web").deregister("a"), "instance delete web a"],
  startMaintenance: [(synod) => synod.service("web").maintenance("a", "why"), "instance disable web a"],
  endMaintenance: [(synod) => synod.service("web").maintenance("a", null), "instance enable web a"],
  reportCheck: [
    (synod) => synod.service("web").report("a", "b", { status: "passing" }),
    "instance report web a b passing",
  ],
  listHostChecks: [ofHosts, { during: "check" }],
  reportHostResults: [ofHosts, { during: "check" }],
  resolve: [ofResolvers, { reason: "`synod dns` sends the same question with POST" }],
  resolveMessage: [ofResolvers, { during: "dns" }],

  getOwnToken: [aboutAccess, "token self"],
  revokeOwnToken: [aboutAccess, "token revoke self"],
  exchangeToken: [aboutAccess, "token exchange --jwt-file package.json"],
  createToken: [aboutAccess, "token create a a:keys:read"],
  listTokens: [aboutAccess, "token list"],
  getToken: [aboutAccess, "token get a"],
  changeToken: [aboutAccess, { during: "token" }],
  rotateToken: [aboutAccess, "token rotate a"],
  revokeToken: [aboutAccess, "token revoke a"],
  explainToken: [aboutAccess, "token explain a GET /kv/a"],
  listNamespaces: [aboutAccess, "namespaces"],
  deleteNamespace: [aboutAccess, { during: "namespace" }],

  getTime: [(synod) => synod.now(), "time"],
  exchangeTime: [{ reason: "GET /time gives the same stamps" }, { reason: "GET /time gives the same stamps" }],
  compareClocks: [(synod) => synod.clock(), "time --regions"],
  getTimeKeys: [{ reason: "`receiptKeys` of synod/time takes its response" }, { during: "receipts" }],

  getStatus: [(synod) => synod.status(), "status"],
  getAttention: [{ reason: "is for operators" }, { during: "status" }],
  getMonitor: [{ reason: "is for uptime monitors" }, { reason: "`synod status` shows the same problems" }],
  getRegions: [{ reason: "is for operators" }, { during: "regions" }],
  changeRegions: [{ reason: "is for operators" }, { during: "regions" }],
  reloadDoctorReplica: [{ reason: "works only in the namespaces of `synod doctor`" }, { during: "doctor" }],
  getMetrics: [forPrometheus, forPrometheus],
  getIndex: [aboutApi, aboutApi],
  getOpenApi: [aboutApi, aboutApi],
};
