/** Input that has no effect on a request, and that programs send all the same. */
import type { Client } from "../client.ts";

/** A client sets these once, for all its requests. */
const fenced = { "if-lock": "deploy;2", "synod-session": "writer", "synod-sequence": "1" };
const conditional = { "if-match": '"1"', "if-unmodified-since": "Sat, 19 Dec 2026 12:00:00 GMT" };

export async function ignoredInput(client: Client): Promise<void> {
  const check = async (name: string, line: string, body?: object, headers = {}): Promise<void> => {
    const { status } = await client.send(name, line, body, headers);
    // Other groups record the responses of these routes.
    client.answers.set(name, { status, headers: {}, body: null });
  };
  await check("take a lock", "POST /locks/deploy", { ttl: 3000 });
  await check("decide", "PUT /decisions/colour", {});
  await check("If-Modified-Since on a write", "PUT /kv/a", {}, { "if-modified-since": "0" });
  await check("If-Modified-Since on Consul's write", "PUT /v1/kv/a", {}, { "if-modified-since": "0" });
  for (const path of ["/kv/a", "/decisions/colour", "/services/web"]) {
    await check(`fenced ${path}`, `GET ${path}`, undefined, fenced);
  }
  const both = { ...fenced, ...conditional };
  const native = ["/kv", "/leases", "/locks/deploy", "/elections/primary", "/services", "/status", "/time"];
  for (const path of [...native, "/v1/kv/a", "/v1/health/service/web", "/dns-query?name=web.service.synod"]) {
    await check(`fenced and conditional ${path}`, `GET ${path}`, undefined, both);
  }
  await check("etcd's range", "POST /v3/kv/range", { key: "YQ==" }, { ...both, "if-none-match": "*" });
  for (const call of ["lease/leases", "maintenance/status", "cluster/member/list"]) {
    await check(`etcd's ${call}`, `POST /v3/${call}`, {}, both);
  }
  await check(
    "etcd's transaction that reads",
    "POST /v3/kv/txn",
    { success: [{ request_range: { key: "YQ==" } }] },
    fenced,
  );
  await client.settle();
  const watch = await client.open("watch", "GET /watch?key=unwritten&revision=2", undefined, both);
  await watch.until(1);
  watch.close();
}
