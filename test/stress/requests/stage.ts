/** One namespace with real things in it: those that generated requests act on, and those of the valid neighbours. */
import type { Sender } from "./encoding.ts";
import { isRecord, valueAt } from "./fields.ts";
import type { Request } from "./http.ts";
import { describe, sendPatiently } from "./judge.ts";
import { jsonOf } from "./routes.ts";

type Values = Readonly<Record<string, unknown>>;

export interface Stage {
  readonly root: Sender;
  /** It has an API token, which may use only some names of this namespace. */
  readonly limited: Sender;
  /** Valid requests, which must always succeed. No generated request knows the names that they use. */
  readonly neighbours: readonly Request[];
  /** Creates what the route acts on. @returns real values by the names of their fields. */
  readonly furnish: (route: string) => Promise<Values>;
}

export const validRequest = ({ namespace, secret }: Sender, method: string, path: string, body?: unknown): Request => ({
  method,
  target: `/ns/${namespace}${path}`,
  headers: { authorization: `Bearer ${secret}`, "content-type": "application/json" },
  ...(body !== undefined && { body: JSON.stringify(body) }),
});

/** Longer than any run. */
const ttl = 86_400;

export async function stageOf(url: string, root: Sender): Promise<Stage> {
  const { namespace: ns, port } = root;
  const call = async (method: string, path: string, body?: unknown, isNeeded = false): Promise<Values> => {
    const reply = await sendPatiently(url, validRequest(root, method, path, body));
    // Generated requests may have paused a queue, or filled a table. So most calls may be refused.
    const hasFailed = isNeeded ? reply.status < 200 || reply.status >= 300 : reply.status === 500;
    if (hasFailed)
      throw new Error(`the valid request ${method} ${path} ${JSON.stringify(body)} got ${describe(reply)}`);
    const json = jsonOf(reply.text);
    return isRecord(json) && reply.status < 300 ? json : {};
  };

  const instance = { address: "127.0.0.1", port, checks: [{ kind: "plain", id: "ready", status: "passing" }] };
  const rules = [
    { ns, on: "keys", prefix: "a", may: ["read", "write"] },
    ...["locks", "decisions"].map((on) => ({ ns, on, may: ["read", "write"] })),
    { ns, on: "services", prefix: "web", may: ["read", "write"] },
    { ns, on: "jobs", may: ["read"] },
  ];
  const token = await call("POST", "/tokens", { name: `limited-${ns}`, rules }, true);
  const limited = { ...root, secret: String(token["secret"]) };
  const lease = await call("POST", "/leases", { ttl, id: "734003291765" }, true);
  const lock = await call("POST", "/locks/neighbour", { ttl }, true);
  await call("PUT", "/services/web-neighbour/neighbour", instance, true);

  const neighbours = [
    validRequest(root, "PUT", "/kv/neighbour", 1),
    validRequest(limited, "GET", "/kv?prefix=a-neighbour"),
    validRequest(root, "PUT", `/leases/${String(lease["id"])}`),
    validRequest(root, "PUT", `/locks/neighbour/${String(lock["token"])}`),
    validRequest(root, "GET", "/services/web-neighbour?health=any"),
    validRequest(root, "PUT", "/services/web-neighbour/neighbour/checks/ready", { status: "passing" }),
    validRequest(root, "POST", "/limits/neighbour", { limit: 1_000_000, per: 1 }),
    validRequest(root, "GET", "/queues?limit=1"),
    validRequest(root, "PUT", "/decisions/neighbour", 1),
  ];

  let count = 0;
  const furnish = async (route: string): Promise<Values> => {
    count += 1;
    const name = `real-${count}`;
    const isAbout = (subject: RegExp): boolean => subject.test(route);

    if (isAbout(/ \/(locks|elections)\//)) {
      const held = isAbout(/locks/)
        ? await call("POST", `/locks/${name}`, { ttl })
        : await call("POST", `/elections/${name}`, { ttl, value: "a" });
      return { name, token: held["token"] };
    }
    if (isAbout(/ \/(leases|kv|txn|batch|v3\/(kv|lease|lock|election))/)) {
      const { id } = await call("POST", "/leases", { ttl });
      return isAbout(/grant|POST \/leases/) ? {} : { id, ID: id, lease: id };
    }
    if (isAbout(/ \/(queues\/|jobs|attempts)/)) {
      const { id } = await call("POST", `/queues/${name}/jobs`, { data: 1 });
      const claim = isAbout(/attempts/) ? await call("POST", `/queues/${name}/claims`, {}) : {};
      return { queue: name, id, token: valueAt(claim, ["jobs", 0, "token"]) };
    }
    if (isAbout(/ \/(workflows\/|runs)/)) {
      await call("PUT", `/workflows/${name}`, {
        steps: { encode: { queue: "encode" }, review: { event: "approved" } },
      });
      return { workflow: name, id: (await call("POST", `/workflows/${name}/runs`, {}))["id"] };
    }
    if (isAbout(/ \/schedules\//)) {
      await call("PUT", `/schedules/${name}`, { every: ttl, job: { queue: "reports" } });
      return { schedule: name };
    }
    if (isAbout(/tokens\/|logout/)) {
      const { id, secret } = await call("POST", "/tokens", { name: `${name}-${ns}`, rules }, true);
      return { id, secret };
    }
    if (isAbout(/\/v1\/(session|kv)\//)) {
      const { ID } = await call("PUT", "/v1/session/create", {});
      return isAbout(/session/) ? { rest: ID } : { acquire: ID, release: ID };
    }
    if (isAbout(/\/v1\/(agent|catalog|health)/))
      await call("PUT", "/v1/agent/service/register", {
        ID: "web-1",
        Name: "web",
        Address: "127.0.0.1",
        Check: { CheckID: "ready", TTL: "1h", Status: "passing" },
      });
    else if (isAbout(/services|dns/)) await call("PUT", "/services/web/web-1", instance);
    return {};
  };
  return { root, limited, neighbours, furnish };
}
