/**
 * etcd's API: `POST /v3/...`, as in the JSON gateway of etcd 3.4, and `GET /version`, `/health`, `/livez` and
 * `/readyz`. All errors have etcd's format. Calls that are not supported get 501.
 */
import { utf8 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { auth } from "./auth.ts";
import { batch } from "./batch.ts";
import type { Traffic } from "../../context.ts";
import type { EtcdCall } from "./calls.ts";
import { campaign, leader, proclaim, resign } from "./locks/election.ts";
import { failing } from "./errors.ts";
import { refusedBy } from "./headers.ts";
import { firstValue } from "./json.ts";
import { keepAliveStream } from "./streams/keep-alive-stream.ts";
import { compact, deleteRange, put, range, txn } from "./kv.ts";
import { grant, leases, revoke, timeToLive } from "./lease.ts";
import { lock, unlock } from "./locks/lock.ts";
import { alarm, hash, hashKeys, isHealthy, members, status, versions } from "./maintenance.ts";
import { Message } from "./message.ts";
import { observe } from "./locks/observe.ts";
import { roots, type ProbePath, type StreamName, type UnaryName } from "./permissions.ts";
import { answerWhenReady } from "./streams/slow-response.ts";
import { overSocket, type Streaming } from "./streams/socket.ts";
import { watch } from "./streams/watch-stream.ts";
import { refuseCompressed } from "../../http/bodies/bodies.ts";
import { roomOf } from "../../http/bodies/large-bodies.ts";
import type { App, RouteContext } from "../../http/routing/dispatch.ts";
import { refuseHeaders } from "../../http/routing/request-headers.ts";
import { wantsSocket } from "../../http/streams/sockets.ts";
import { isRootSecret } from "../../http/permissions/auth.ts";
import { untilLost } from "../../http/permissions/supervision.ts";
import { needsOfCall, permitted } from "./needs.ts";

/** A call with one message and one answer. A handler that returns a `Response` streams. */
type Unary = (call: EtcdCall, request: Message) => Promise<object | Response>;
const unsupported = (what: string): Unary => {
  return async () => {
    throw failing.unsupported(what);
  };
};
const nothingToDo: Unary = async () => ({});

const unary: Readonly<Record<UnaryName, Unary>> = {
  "kv/range": range,
  "kv/put": put,
  "kv/deleterange": deleteRange,
  "kv/txn": txn,
  "kv/batch": batch,
  "kv/compaction": compact,
  "lease/grant": grant,
  "lease/revoke": revoke,
  "lease/timetolive": timeToLive,
  "lease/leases": leases,
  "kv/lease/revoke": revoke,
  "kv/lease/timetolive": timeToLive,
  "kv/lease/leases": leases,
  "lock/lock": async (call, request) => answerWhenReady(call, async (waitingCall) => lock(waitingCall, request)),
  "lock/unlock": unlock,
  "election/campaign": async (call, request) =>
    answerWhenReady(call, async (waitingCall) => campaign(waitingCall, request)),
  "election/proclaim": proclaim,
  "election/leader": leader,
  "election/observe": observe,
  "election/resign": resign,
  "maintenance/status": status,
  "maintenance/hash": hash,
  "maintenance/hashkv": hashKeys,
  "kv/hashkv": hashKeys,
  "maintenance/alarm": alarm,
  "maintenance/defragment": nothingToDo,
  "maintenance/snapshot": unsupported("snapshots of the store"),
  "maintenance/transfer-leadership": unsupported("moving the leader"),
  "cluster/member/list": members,
  "cluster/member/add": unsupported("changing the members"),
  "cluster/member/remove": unsupported("changing the members"),
  "cluster/member/update": unsupported("changing the members"),
  "cluster/member/promote": unsupported("changing the members"),
  ...auth,
};

/** Ends the wait for the client's first message if the API token expires or is revoked before the stream begins. */
const supervised =
  (stream: Streaming): Streaming =>
  (call, body) =>
    untilLost(call.context, [], stream(call, body));

const streaming: Readonly<Record<StreamName, Streaming>> = {
  watch: supervised(watch),
  "lease/keepalive": supervised(keepAliveStream),
};

/** Headers that each call must refuse. */
const refused = new Map([...Object.keys(unary), ...Object.keys(streaming)].map((name) => [name, refusedBy(name)]));

/** Without this header, the Workers cache may keep a probe's response for hours. */
const noStore = { "cache-control": "no-store" };

type Probe = (c: RouteContext) => Promise<Response> | Response;

const live: Probe = () => text(200, "ok");
const ready: Probe = async ({ var: variables }) =>
  (await isHealthy(variables)) ? text(200, "ok") : text(503, "[-]linearizable_read failed: no majority answered");
/** The probe for etcd's checks of a single member. It reads one replica, and needs no majority. */
const readyLocally: Probe = async ({ var: variables }) => {
  const isReady = await isHealthy(variables, { type: "local", maxAgeMs: null });
  return isReady ? text(200, "ok") : text(503, "[-]serializable_read failed: no replica answered");
};

const probes: Readonly<Record<ProbePath, Probe>> = {
  "/version": () => Response.json(versions, { headers: noStore }),
  "/health": async ({ var: variables }) => {
    const healthy = await isHealthy(variables);
    return Response.json({ health: String(healthy) }, { status: healthy ? 200 : 503, headers: noStore });
  },
  "/livez": live,
  "/livez/serializable_read": live,
  "/readyz": ready,
  "/readyz/linearizable_read": ready,
  "/readyz/serializable_read": readyLocally,
  "/readyz/data_corruption": readyLocally,
  "/readyz/non_learner": readyLocally,
};

/** True if errors at this path must have etcd's format. */
export const isEtcdPath = (path: string): boolean =>
  roots.some((root) => path === root || path.startsWith(`${root}/`)) || Object.hasOwn(probes, path);

const streamPaths = new Set(roots.flatMap((root) => Object.keys(streaming).map((name) => `${root}/${name}`)));

/** True if a client may leave its body open at this path. */
export const isEtcdStream = (path: string): boolean => streamPaths.has(path);

const traffic: ReadonlyMap<string, Traffic> = new Map<StreamName, Traffic>([["lease/keepalive", "leases"]]);

export function etcdTrafficOf(path: string): Traffic | undefined {
  const root = roots.find((one) => path.startsWith(`${one}/`));
  return root === undefined ? undefined : traffic.get(path.slice(root.length + 1));
}

export function addEtcdRoutes(app: App): void {
  for (const root of roots) app.all(`${root}/*`, async (c) => answerCall(c, c.req.path.slice(root.length + 1)));
  for (const [path, probe] of Object.entries(probes)) {
    app.get(path, probe);
    app.all(path, notAllowed);
  }
}

async function answerCall(c: RouteContext, name: string): Promise<Response> {
  const { req } = c;
  const [answer, stream] = [own(unary, name), own(streaming, name)];
  if (answer === null && stream === null) return text(404, "Not Found");
  const isSocket = stream !== null && wantsSocket(req.raw.headers);
  if (req.method !== "POST" && !isSocket) return notAllowed();
  refuseHeaders(req.raw.headers, refused.get(name) ?? []);
  if (isSocket) return overSocket(callOf(c, name), stream);
  return answer === null ? (stream?.(callOf(c, name), req.raw.body) ?? notAllowed()) : answerOnce(c, name, answer);
}

const own = <T>(table: Readonly<Record<string, T>>, name: string): T | null =>
  Object.hasOwn(table, name) ? (table[name] ?? null) : null;

const text = (code: number, line: string): Response =>
  new Response(`${line}\n`, { status: code, headers: { "content-type": "text/plain; charset=utf-8", ...noStore } });

const notAllowed = (): Response => text(405, "Method Not Allowed");

function callOf(
  { req, env, var: variables }: RouteContext,
  name: string,
  body: Uint8Array = new Uint8Array(0),
): EtcdCall {
  return {
    context: variables.context,
    headers: req.raw.headers,
    signal: req.raw.signal,
    path: `/v3/${name}`,
    url: req.url,
    needsOf: (message) => needsOfCall(variables.context, name, message),
    isRoot: (secret) => isRootSecret(secret, env),
    body,
  };
}

async function answerOnce(c: RouteContext, name: string, handler: Unary): Promise<Response> {
  const { req } = c;
  refuseCompressed(req.raw);
  const { text, value } = await firstValue(
    req.raw.body,
    limits.compat.etcdBodyBytes,
    Number(req.header("content-length") ?? 0),
    roomOf(req.raw),
  );
  const request = new Message(value);
  const call = callOf(c, name, utf8(text));
  const answer = await handler(call.context.access === null ? call : await permitted(call, request), request);
  return answer instanceof Response ? answer : Response.json(answer, { headers: noStore });
}
