/** Invalid requests and their errors. Each is refused before any object is called. */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import { expectProblem, freshNamespace, get, problemIn, put, send, statusOf, valueOf } from "../api.ts";

describe("paths", () => {
  it.each([
    ["/kv/", 400, "invalid-key"],
    ["/kv/%zz", 400, "invalid-path"],
    ["/kv/%", 400, "invalid-path"],
    ["/kv/%f", 400, "invalid-path"],
    [`/kv/${"a".repeat(1025)}`, 400, "invalid-key"],
    ["/nowhere", 404, "not-found"],
    ["/KV/a", 404, "not-found"],
    ["//kv/a", 404, "not-found"],
    ["/internal/acceptor", 404, "not-found"],
    ["/acceptor/default/wnam", 404, "not-found"],
    ["/status/", 404, "not-found"],
    ["/ns", 404, "not-found"],
    ["/ns//kv/a", 400, "invalid-namespace"],
    ["/ns/Upper/kv/a", 400, "invalid-namespace"],
    ["/ns/-a/kv/a", 400, "invalid-namespace"],
    ["/ns/a%62/kv/a", 400, "invalid-namespace"],
    [`/ns/${"a".repeat(64)}/kv/a`, 400, "invalid-namespace"],
    ["/ns/a/ns/b/kv/a", 404, "not-found"],
    ["/ns/a/nowhere", 404, "not-found"],
  ])("%s", async (path, status, code) => {
    await expectProblem(await get(path), status, code);
  });
});

describe("queries", () => {
  it.each([
    "/kv/a?x=1",
    "/kv/a?consistency=eventual",
    "/kv/a?consistency=",
    "/kv/a?consistency=local&consistency=local",
    "/kv/a?consistency=session",
    "/kv/a?at-least=1",
    "/kv/a?max-age=1",
    "/kv/a?consistency=local&at-least=1",
    "/kv/a?consistency=session&at-least=1&max-age=1",
    ...["-1", "1.5", "x", "", "1e3", "9007199254740993", "99999999999999999999"].flatMap((number) => [
      `/kv/a?consistency=session&at-least=${number}`,
      `/kv/a?consistency=local&max-age=${number}`,
      `/kv?limit=${number}`,
    ]),
    "/kv?limit=0",
    "/kv?limit=1001",
    "/kv?prefix=%zz",
    "/kv?%ff=1",
    "/?a=1",
    "/status?a=1",
  ])("%s", async (path) => {
    await expectProblem(await get(path), 400, "invalid-query");
  });

  it.each(["/kv?cursor=", "/kv?cursor=!", "/kv?cursor=MQ", "/kv?cursor=MTo="])("%s", async (path) => {
    await expectProblem(await get(path), 400, "invalid-cursor");
  });

  it("of writes", async () => {
    await expectProblem(await put("/kv/a?expires=1", "x"), 400, "invalid-query", "not-applied");
    await expectProblem(await send("DELETE", "/kv/a?consistency=local"), 400, "invalid-query", "not-applied");
    const prefix = await get(`/kv?prefix=${"a".repeat(1025)}`);
    await expectProblem(prefix, 400, "invalid-key");
  });
});

describe("methods", () => {
  it.each([
    ["POST", "/kv/a", "GET, HEAD, PUT, DELETE"],
    ["PATCH", "/kv/a", "GET, HEAD, PUT, DELETE"],
    ["OPTIONS", "/kv/a", "GET, HEAD, PUT, DELETE"],
    ["PUT", "/kv", "GET, HEAD"],
    ["DELETE", "/kv", "GET, HEAD"],
    ["POST", "/decisions/a", "GET, HEAD, PUT"],
    ["PUT", "/services", "GET, HEAD, POST"],
    ["POST", "/services/-/events", "GET, HEAD"],
    ["DELETE", "/services/web/i1/checks/c", "PUT"],
    ["GET", "/services/web/i1/maintenance", "PUT, DELETE"],
    ["PUT", "/services/web", "GET, HEAD"],
    ["POST", "/services/web/i1", "GET, HEAD, PUT, PATCH, DELETE"],
    ["POST", "/status", "GET, HEAD"],
    ["DELETE", "/time/regions", "GET, HEAD"],
    ["POST", "/", "GET, HEAD"],
    ["POST", "/ns/a/kv/a", "GET, HEAD, PUT, DELETE"],
  ])("%s %s", async (method, path, allow) => {
    const response = await send(method, path);
    expect(response.headers.get("allow")).toBe(allow);
    expect(response.status).toBe(405);
    expect(await problemIn(response)).toMatchObject({ code: "method-not-allowed", retryable: false });
  });
});

describe("headers", () => {
  it.each([
    [{ "if-match": "1" }, "invalid-precondition"],
    [{ "if-match": '"a"' }, "invalid-precondition"],
    [{ "if-match": '"1", "2"' }, "invalid-precondition"],
    [{ "if-match": `"${"1".repeat(2000)}"` }, "invalid-precondition"],
    [{ "if-none-match": '"1"' }, "invalid-precondition"],
    [{ "if-match": "*", "if-none-match": "*" }, "invalid-precondition"],
    [{ "idempotency-key": "" }, "invalid-header"],
    [{ "idempotency-key": "k".repeat(129) }, "invalid-header"],
    [{ "idempotency-key": "a b" }, "invalid-header"],
    [{ "synod-session": "s" }, "invalid-header"],
    [{ "synod-sequence": "1" }, "invalid-header"],
    [{ "synod-session": "s", "synod-sequence": "0" }, "invalid-header"],
    [{ "synod-session": "s", "synod-sequence": "1.5" }, "invalid-header"],
    [{ "synod-session": "s".repeat(129), "synod-sequence": "1" }, "invalid-header"],
  ])("%j on writes", async (headers, code) => {
    await expectProblem(await put("/kv/a", "x", headers), 400, code, "not-applied");
    await expectProblem(await send("DELETE", "/kv/a", { headers }), 400, code, "not-applied");
  });

  it.each([{ "if-match": '"1"' }, { "if-none-match": "1" }, { "if-none-match": `"${"1".repeat(2000)}"` }])(
    "%j on reads",
    async (headers) => {
      await expectProblem(await get("/kv/a", headers), 400, "invalid-precondition");
    },
  );
});

describe("headers that would change what a request means", () => {
  const date = "Sat, 19 Dec 2026 12:00:00 GMT";
  const [lock, session] = [{ "if-lock": "l;1" }, { "synod-session": "s", "synod-sequence": "1" }];

  it.each([
    ["PUT", "/decisions/d", lock, "invalid-header"],
    ["PUT", "/decisions/d", session, "invalid-header"],
    ["PUT", "/decisions/d", { "if-none-match": "*" }, "invalid-precondition"],
    ["PUT", "/decisions/d", { "if-unmodified-since": date }, "invalid-precondition"],
    ["PUT", "/kv/a", { "if-unmodified-since": date }, "invalid-precondition"],
    ["PUT", "/kv/a", { "content-range": "bytes 0-0/2" }, "invalid-header"],
    ["DELETE", "/kv/a", { "if-unmodified-since": date }, "invalid-precondition"],
    ["POST", "/txn", { "if-unmodified-since": date }, "invalid-precondition"],
    ["POST", "/batch", session, "invalid-header"],
    ["POST", "/locks/l", session, "invalid-header"],
    ["PUT", "/locks/l/1", lock, "invalid-header"],
    ["GET", "/kv/a", { "if-match": '"1"' }, "invalid-precondition"],
    ["GET", "/pipeline", { "idempotency-key": "k" }, "invalid-header"],
  ])("%s %s refuses %j", async (method, path, headers, code) => {
    const ns = freshNamespace();
    const body = method === "GET" || method === "DELETE" ? {} : { body: "{}" };
    const outcome = method === "GET" ? undefined : "not-applied";
    await expectProblem(await send(method, `${ns}${path}`, { headers, ...body }), 400, code, outcome);
    expect((await statusOf(ns)).acceptors.map(({ identity }) => identity)).toEqual(Array(3).fill("empty"));
  });

  it("are ignored on reads", async () => {
    const headers = {
      "if-modified-since": date,
      "if-unmodified-since": date,
      ...lock,
      ...session,
      "if-election": "e;1",
      "if-attempt": "q:2-0;3",
      "if-range": '"1"',
      range: "bytes=0-1",
      "idempotency-key": "k",
      prefer: "return=minimal",
      traceparent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
    };
    const ns = freshNamespace();
    await put(`${ns}/kv/a`, "whole", { prefer: "return=minimal", traceparent: headers.traceparent });
    for (const path of ["/kv/a", "/kv", "/services", "/services/web", "/leases", "/locks/l", "/status"]) {
      expect((await get(`${ns}${path}`, headers)).status).toBe(200);
    }
    expect(await valueOf(await get(`${ns}/kv/a`, headers))).toBe("whole");
    expect((await get(`${ns}/status`, { "if-none-match": '"1"' })).status).toBe(200);
  });
});

it("a deletion refuses a condition in its body, but takes a blank body", async () => {
  const key = `${freshNamespace()}/kv/a`;
  await put(key, "1");
  await expectProblem(
    await send("DELETE", key, { body: '{"if":{"modRevision":99}}' }),
    400,
    "invalid-body",
    "not-applied",
  );
  expect(await valueOf(await get(key))).toBe("1");
  expect((await send("DELETE", key, { body: "{}" })).status).toBe(200);
});

it("takes an entity tag that was weakened on its way", async () => {
  const ns = freshNamespace();
  const etag = (await put(`${ns}/kv/a`, "1")).headers.get("etag") ?? "";
  expect((await put(`${ns}/kv/a`, "2", { "if-match": `W/${etag}` })).status).toBe(200);
  expect((await put(`${ns}/kv/a`, "3", { "if-match": `W/${etag}` })).status).toBe(412);
});

describe("JSON as people type it", () => {
  const lock = async (body: BodyInit, path = "/locks/l"): Promise<Response> =>
    send("POST", `${freshNamespace()}${path}`, { body, headers: { "content-type": "application/json" } });

  it.each([
    ["/locks/l", '{"ttl":30,}', "a comma too many before } (line 1, column 10)"],
    ["/locks/l", '{"TTL":30}', "did you mean ttl?"],
    ["/locks/l", '{"ttl":"30"}', "write 30 without quotes"],
    ["/locks/l", "", "the body is empty"],
    ["/txn", "", "the body is empty"],
    ["/batch", '{"operation":[]}', "did you mean operations?"],
    ["/services", '{"register":[{"service":"web","instance":"a","Address":"10.0.0.1"}]}', "did you mean address?"],
  ])("%s with %s: %s", async (path, body, said) => {
    const response = await lock(body, path);
    const problem = await problemIn(response);
    expect(problem).toMatchObject({ status: 400, code: "invalid-body", outcome: "not-applied" });
    expect(problem["detail"]).toContain(said);
  });

  it("may begin with a byte-order mark", async () => {
    expect((await lock('\ufeff{"ttl":30}')).status).toBe(201);
  });

  it("is answered with a line break at its end", async () => {
    const ns = freshNamespace();
    const texts = [
      await (await put(`${ns}/kv/a`, "1")).text(),
      await (await get(`${ns}/kv`)).text(),
      await (await get(`${ns}/status`)).text(),
      await (await get("/")).text(),
    ];
    expect(texts.map((text) => text.indexOf("\n") === text.length - 1)).toEqual([true, true, true, true]);
  });
});

it("says how to write a name with a slash", async () => {
  const response = await send("POST", "/locks/jobs/42", { body: '{"ttl":30}' });
  expect([response.status, response.headers.get("allow")]).toEqual([405, "PUT, DELETE"]);
  expect((await problemIn(response))["detail"]).toContain("write it as %2F: /locks/jobs%2F42");
});

describe("bodies", () => {
  const tooMuch = limits.requests.valueBytes + 1;

  it("larger than a value are refused when announced", async () => {
    await expectProblem(await put("/kv/a", new Uint8Array(tooMuch)), 413, "body-too-large", "not-applied");
  });

  it("larger than a value are refused, also if they never end", async () => {
    let sent = 0;
    const endless = new ReadableStream<Uint8Array>({
      pull(controller) {
        sent += 1;
        controller.enqueue(new Uint8Array(64 * 1024));
      },
    });
    await expectProblem(await put("/kv/a", endless), 413, "body-too-large", "not-applied");
    // Clients that send everything before they read get the answer only if their body is read.
    expect(sent).toBeLessThan(limits.requests.discardedBytes / (64 * 1024) + 100);
  });

  it("that are compressed are refused", async () => {
    const gzip = await put("/kv/a", Uint8Array.of(0x1f, 0x8b), { "content-encoding": "gzip" });
    await expectProblem(gzip, 415, "unsupported-encoding", "not-applied");
    const plain = await put(`${freshNamespace()}/kv/a`, "x", { "content-encoding": "identity" });
    expect(plain.status).toBe(201);
  });
});

it("leaves no trace of any of this", async () => {
  const ns = freshNamespace();
  await put(`${ns}/kv/${"a".repeat(1025)}`, "x");
  await put(`${ns}/kv/a`, "x", { "if-match": "1" });
  await put(`${ns}/kv/a`, new Uint8Array(limits.requests.valueBytes + 1));
  await send("POST", `${ns}/kv/a`);
  expect((await statusOf(ns)).acceptors.map(({ identity }) => identity)).toEqual(Array(3).fill("empty"));
});
