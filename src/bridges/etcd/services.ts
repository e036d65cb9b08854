/** The gRPC methods of `synod etcd`, each with its messages and its handler. Most are one request to `/v3`. */
import { once } from "node:events";
import type { Caller, Method, Stream, UnaryCaller } from "./calls.ts";
import { codes, RpcError } from "./errors.ts";
import { KeepAlives } from "./keep-alives.ts";
import { etcdLimits } from "./limits.ts";
import type { Majority } from "./majority.ts";
import type { RangeRequest, TxnRequest } from "./messages.ts";
import { observe } from "./observe.ts";
import { onlyReads, Ranges } from "./ranges.ts";
import type { MessageName } from "./schema.ts";
import { SharedRequests } from "./shared-requests.ts";
import type { Upstream } from "./upstream.ts";
import { watchService } from "./watch/service.ts";

/** The etcd version that the bridge reports. Kubernetes requests the progress of watches only from this version on. */
export const etcdVersion = "3.5.13";

/** Clients replace their endpoints with `clientURLs`, so these must point to the bridge and not to Synod. */
export const membersAt = (list: { readonly members?: readonly object[] }, clientURLs: readonly string[]): object => ({
  ...list,
  members: list.members?.map((member) => ({ ...member, clientURLs })),
});

type HealthRequest = { readonly service?: string };

/** As in etcd, gRPC's health service knows only the empty name, and reports that the process runs. */
async function checkHealth({ service = "" }: HealthRequest): Promise<object> {
  if (service !== "") throw new RpcError(codes.notFound, "unknown service");
  return { status: "SERVING" };
}

async function watchHealth(call: Stream<HealthRequest, object>): Promise<void> {
  for await (const { service = "" } of call.requests) {
    call.send({ status: service === "" ? "SERVING" : "SERVICE_UNKNOWN" });
    break;
  }
  if (!call.signal.aborted) await once(call.signal, "abort");
}

type Handler = (request: never, caller: UnaryCaller) => Promise<object>;
type StreamHandler = Extract<Method, { type: "stream" }>["handle"];

const unary = (request: MessageName, response: MessageName, handle: Handler): Method => ({
  type: "unary",
  request,
  response,
  handle,
});

const stream = (request: MessageName, response: MessageName, handle: StreamHandler): Method => ({
  type: "stream",
  request,
  response,
  handle,
});

/** All methods, keyed by their gRPC path, such as `/etcdserverpb.KV/Range`. */
export function methodsOf(upstream: Upstream, majority: Majority): Readonly<Record<string, Method>> {
  const shared = new SharedRequests(upstream);
  const ranges = new Ranges(shared);
  const keepAlives = new KeepAlives(upstream);
  const confirming = (response: object): object => {
    majority.confirm();
    return response;
  };
  const read =
    <T extends object>(name: string, timeoutMs: number = etcdLimits.silenceMs) =>
    async (request: object, { token, signal }: Caller): Promise<T> =>
      upstream.call<T>(name, request, { token, signal, timeoutMs, onlyReads: true });
  const write =
    (name: string) =>
    async (request: object, { token, signal, deadline }: UnaryCaller): Promise<object> =>
      confirming(await shared.call<object>(name, request, { token, signal, deadline }));
  const waiting = (request: MessageName, response: MessageName, name: string): Method => ({
    type: "waiting",
    request,
    response,
    handle: async (sent: object, { token, signal }) =>
      upstream.call<object>(name, sent, { token, signal, waits: true }),
  });
  /** A method of etcd's Auth service. Synod has no users or roles, so these methods change nothing. */
  const auth = (name: string, request: MessageName = "Empty"): Method =>
    unary(request, "HeaderOnly", read(`auth/${name}`));

  const services: Readonly<Record<string, Readonly<Record<string, Method>>>> = {
    "etcdserverpb.KV": {
      Range: unary("RangeRequest", "RangeResponse", async (request: RangeRequest, caller) => {
        const response = await ranges.range(request, caller);
        return request.serializable === true ? response : confirming(response);
      }),
      Put: unary("PutRequest", "PutResponse", write("kv/put")),
      DeleteRange: unary("DeleteRangeRequest", "DeleteRangeResponse", write("kv/deleterange")),
      Txn: unary("TxnRequest", "TxnResponse", async (request: TxnRequest, caller) =>
        onlyReads(request) ? ranges.transaction(request, caller) : write("kv/txn")(request, caller),
      ),
      Compact: unary("CompactionRequest", "HeaderOnly", write("kv/compaction")),
    },
    "etcdserverpb.Watch": { Watch: stream("WatchRequest", "WatchResponse", watchService(upstream)) },
    "etcdserverpb.Lease": {
      LeaseGrant: unary("LeaseGrantRequest", "LeaseResponse", write("lease/grant")),
      LeaseRevoke: unary("LeaseId", "HeaderOnly", write("lease/revoke")),
      LeaseKeepAlive: stream("LeaseId", "LeaseResponse", async (call) => keepAlives.serve(call)),
      LeaseTimeToLive: unary("LeaseTimeToLiveRequest", "LeaseTimeToLiveResponse", read("lease/timetolive")),
      LeaseLeases: unary("Empty", "LeaseLeasesResponse", read("lease/leases")),
    },
    "v3lockpb.Lock": {
      Lock: waiting("LockRequest", "LockResponse", "lock/lock"),
      Unlock: unary("UnlockRequest", "HeaderOnly", write("lock/unlock")),
    },
    "v3electionpb.Election": {
      Campaign: waiting("CampaignRequest", "CampaignResponse", "election/campaign"),
      Proclaim: unary("ProclaimRequest", "HeaderOnly", write("election/proclaim")),
      Leader: unary("LeaderRequest", "LeaderResponse", read("election/leader")),
      Observe: stream("LeaderRequest", "LeaderResponse", async (call) => observe(upstream, call)),
      Resign: unary("ResignRequest", "HeaderOnly", write("election/resign")),
    },
    "etcdserverpb.Maintenance": {
      Status: unary("Empty", "StatusResponse", async (request, caller) => ({
        ...(await read("maintenance/status")(request, caller)),
        version: etcdVersion,
      })),
      Hash: unary("Empty", "HashResponse", read("maintenance/hash", etcdLimits.hashMs)),
      HashKV: unary("HashKVRequest", "HashResponse", read("maintenance/hashkv", etcdLimits.hashMs)),
      Alarm: unary("AlarmRequest", "HeaderOnly", read("maintenance/alarm")),
      Defragment: unary("Empty", "HeaderOnly", read("maintenance/defragment")),
    },
    "etcdserverpb.Cluster": {
      MemberList: unary("Empty", "MemberListResponse", async (request, caller) =>
        membersAt(await read("cluster/member/list")(request, caller), caller.clientUrls()),
      ),
    },
    "grpc.health.v1.Health": {
      Check: unary("HealthCheckRequest", "HealthCheckResponse", checkHealth),
      Watch: stream("HealthCheckRequest", "HealthCheckResponse", watchHealth),
    },
    "etcdserverpb.Auth": {
      // A client that logs in again still sends its previous token, which may be invalid and is not passed on.
      Authenticate: unary("AuthenticateRequest", "AuthenticateResponse", async (request, caller) =>
        read("auth/authenticate")(request, { ...caller, token: undefined }),
      ),
      AuthStatus: unary("Empty", "AuthStatusResponse", read("auth/status")),
      AuthEnable: auth("enable"),
      AuthDisable: auth("disable"),
      UserAdd: auth("user/add", "AuthName"),
      UserGet: auth("user/get"),
      UserList: auth("user/list"),
      UserDelete: auth("user/delete"),
      UserChangePassword: auth("user/changepw"),
      UserGrantRole: auth("user/grant"),
      UserRevokeRole: auth("user/revoke"),
      RoleAdd: auth("role/add", "AuthName"),
      RoleGet: auth("role/get"),
      RoleList: auth("role/list"),
      RoleDelete: auth("role/delete"),
      RoleGrantPermission: auth("role/grant"),
      RoleRevokePermission: auth("role/revoke"),
    },
  };
  return Object.fromEntries(
    Object.entries(services).flatMap(([service, methods]) =>
      Object.entries(methods).map(([name, method]) => [`/${service}/${name}`, method]),
    ),
  );
}
