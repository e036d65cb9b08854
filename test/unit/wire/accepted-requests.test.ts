/**
 * Whatever a route accepts, the replica can decode. A gateway combines the requests of several clients into one call,
 * so one value that the decoder refuses would fail them all. Each case sends values at and beside one limit through the
 * real route and the real codec.
 */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import { decodeClientReply, decodeClientRequest } from "../../../src/wire/client-codec.ts";
import type { Transport } from "../../../workers/adapters/port.ts";
import { Gateway, type Sent } from "../../support/gateway/permissions.ts";

const { requests, services, store, rateLimits, jobs } = limits;

// --- values ---

const beside = (limit: number): fc.Arbitrary<number> => fc.constantFrom(limit - 1, limit, limit + 1);

/** Characters of two to four bytes, two that JSON escapes, and one that grows in lower case. */
const oddCharacter = fc.constantFrom("é", "€", "😀", '"', "\u0001", "İ");
/** Many routes accept only ASCII, so half of the texts consist of it. */
const fillers = fc.oneof(fc.constant("a"), oddCharacter);
const oddTexts = ["", "\0", "\ud800", "toString", "constructor", "__proto__"];

/** A text whose length is at or beside the limit, in characters or in bytes. Sometimes it is a short odd text. */
function text(limit: number): fc.Arbitrary<string> {
  const filled = fc.tuple(beside(limit), fillers, fc.boolean()).map(([length, filler, inBytes]) => {
    const size = inBytes ? Buffer.byteLength(filler) : filler.length;
    return filler.repeat(Math.floor(length / size)) + "a".repeat(length % size);
  });
  return fc.oneof({ arbitrary: filled, weight: 5 }, fc.constantFrom(...oddTexts));
}

const inUrl = (limit: number): fc.Arbitrary<string> => text(limit).map((one) => encodeURIComponent(one.toWellFormed()));
const inBase64 = (limit: number): fc.Arbitrary<string> => text(limit).map((one) => Buffer.from(one).toString("base64"));

const whole = (limit: number): fc.Arbitrary<number> =>
  fc.oneof(beside(limit), beside(1), beside(Number.MAX_SAFE_INTEGER));

/** Different names of lower-case letters, which fit regions, tags and keys. */
const namesOf = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `x${String(at).replaceAll(/\d/g, (digit) => "abcdefghij".charAt(+digit))}`);
const names = (limit: number): fc.Arbitrary<string[]> => beside(limit).map(namesOf);

const repeated = (parameter: string, values: readonly string[]): string =>
  values.map((value) => `${parameter}=${value}`).join("&");

// --- requests ---

type Request = readonly [line: string, body?: Sent["body"], headers?: Sent["headers"]];

interface Case {
  /** The source text that builds the request. */
  readonly title: string;
  readonly requests: fc.Arbitrary<Request>;
}

const each = <Value>(values: fc.Arbitrary<Value>, request: (value: Value) => Request): Case => ({
  title: String(request)
    .replace(/^.*?=>/, "")
    .replaceAll(/\s+/g, " ")
    .trim(),
  requests: values.map(request),
});

const instance = { address: "127.0.0.1", port: 80, ttl: 60 };
const consulService = { Name: "web", Address: "127.0.0.1", Port: 80 };
const consulRegister = "PUT /v1/agent/service/register";
const take = { limit: 5, per: 1 };

const lookups = [
  each(names(services.tags), (all) => [`GET /services/web?failover=${all.join()}`]),
  each(names(services.tags), (all) => [`GET /services/web?near=apac&failover=${all.with(0, "apac").join()}`]),
  each(inUrl(32), (name) => [`GET /services/web?failover=${name}`]),
  each(inUrl(32), (name) => [`GET /services/web?region=${name}`]),
  each(names(services.tags), (all) => [`GET /services/web?${repeated("region", all)}`]),
  each(names(services.tags), (all) => [`GET /services/web?${repeated("tag", all)}&${repeated("not-tag", all)}`]),
  each(inUrl(services.tagCharacters), (tag) => [`GET /services/web?tag=${tag}`]),
  each(names(services.metaEntries), (all) => [`GET /services/web?meta=${all.join(":a&meta=")}:a`]),
  each(inUrl(services.metaKeyCharacters), (name) => [`GET /services/web?meta=${name}:a`]),
  each(inUrl(services.metaValueCharacters), (value) => [`GET /services/web?meta=a:${value}`]),
  each(inUrl(63), (name) => [`GET /services/${name}`]),
  each(whole(services.instancesPerLookup), (limit) => [`GET /services/web?limit=${limit}`]),
  each(whole(1), (index) => [`GET /services/web?index=${index}&wait=0`]),
  each(whole(1), (age) => [`GET /services/web?consistency=local&max-age=${age}`]),
  each(text(255), (name) => [
    `GET /services/web?order=name&cursor=${Buffer.from(`1:${name}\0${name}`).toString("base64url")}`,
  ]),
  each(inUrl(255), (name) => [`GET /v1/health/service/${name}`]),
  each(names(services.tags), (all) => [`GET /v1/health/service/web?${repeated("tag", all)}`]),
  each(inUrl(services.tagCharacters), (tag) => [`GET /v1/catalog/service/web?tag=${tag}`]),
  each(inUrl(63), (tag) => [`GET /dns-query?name=${tag}.web.service.synod&type=SRV`]),
  each(inUrl(63), (name) => [`GET /dns-query?name=${name}.service.synod&type=A`]),
];

const reads = [
  each(inUrl(requests.keyBytes), (key) => [`GET /kv/${key}`]),
  each(whole(1), (at) => [`GET /kv/a?consistency=session&at-least=${at}`]),
  each(inUrl(store.lockNameBytes), (name) => [`GET /locks/${name}`]),
  each(inUrl(store.lockNameBytes), (name) => [`GET /elections/${name}`]),
  each(inUrl(rateLimits.nameBytes), (name) => [`GET /limits/${name}?limit=5&per=1`]),
  each(inUrl(jobs.queueNameCharacters), (queue) => [`POST /queues/${queue}/claims`, {}]),
  each(inUrl(requests.keyBytes), (key) => [`GET /v1/kv/${key}`]),
  each(inBase64(requests.keyBytes), (key) => ["POST /v3/kv/range", { key }]),
  each(inBase64(requests.keyBytes), (name) => ["POST /v3/election/leader", { name }]),
  each(inBase64(store.storedKeyBytes), (name) => ["POST /v3/election/leader", { name }]),
  each(inBase64(store.storedKeyBytes), (key) => ["POST /v3/kv/range", { key, range_end: key }]),
];

const writes = [
  each(inUrl(requests.keyBytes), (key) => [`PUT /kv/${key}?ttl=60`, "1"]),
  each(inUrl(requests.keyBytes), (key) => [`DELETE /kv/${key}`]),
  each(whole(store.leaseSecondsMax), (ttl) => [`PUT /kv/a?ttl=${ttl}`, "1"]),
  each(whole(1), (at) => ["PUT /kv/a", "1", { "if-match": `"${at}"` }]),
  each(whole(1), (at) => ["PUT /kv/a", "1", { "synod-session": "s", "synod-sequence": String(at) }]),
  each(whole(1), (token) => ["PUT /kv/a", "1", { "if-lock": `a;${token}` }]),
  each(inUrl(store.lockNameBytes), (name) => ["PUT /kv/a", "1", { "if-election": `${name};1` }]),
  each(inUrl(requests.idempotencyKeyCharacters), (key) => ["PUT /kv/a", "1", { "idempotency-key": key }]),
  each(text(requests.keyBytes), (key) => ["POST /batch", { operations: [{ put: { key, value: "1" } }] }]),
  each(whole(1), (by) => ["POST /batch", { operations: [{ add: { key: "sum", by } }] }]),
  each(text(requests.keyBytes), (key) => ["POST /txn", { else: [{ put: { key, value: "1" } }] }]),
  each(names(store.transactionOperations), (all) => [
    "POST /txn",
    { else: all.map((key) => ({ put: { key, value: "" } })) },
  ]),
  each(whole(store.leaseSecondsMax), (ttl) => ["POST /leases", { ttl }]),
  each(whole(1), (lease) => [`PUT /leases/${lease}`]),
  each(inUrl(store.lockNameBytes), (name) => [`POST /locks/${name}`, { ttl: 60 }]),
  each(whole(store.leaseSecondsMax), (ttl) => [`POST /locks/ttl${ttl}`, { ttl }]),
  each(whole(1), (token) => [`DELETE /locks/a/${token}`]),
  each(inUrl(store.lockNameBytes), (name) => [`POST /elections/${name}`, { ttl: 60, value: "1", wait: 0 }]),
  each(inUrl(rateLimits.nameBytes), (name) => [`POST /limits/${name}`, take]),
  each(whole(rateLimits.permits), (limit) => ["POST /limits/a", { ...take, limit, reserve: limit }]),
  each(whole(rateLimits.perSeconds), (per) => ["POST /limits/b", { ...take, per, reserve: 2 }]),
  each(whole(rateLimits.permits), (refund) => ["PATCH /limits/a", { refund }]),
  each(inUrl(jobs.queueNameCharacters), (queue) => [`POST /queues/${queue}/jobs`, {}]),
  each(text(256), (key) => ["POST /queues/q/jobs", { key }]),
  each(text(256), (group) => ["POST /queues/q/jobs", { group }]),
  each(whole(jobs.jobDelaySecondsMax), (delay) => ["POST /queues/q/jobs", { delay }]),
  each(inUrl(128), (name) => [`PUT /services/web/${name}`, instance]),
  each(text(services.tagCharacters), (tag) => ["PUT /services/web/a", { ...instance, tags: [tag] }]),
  each(text(services.metaKeyCharacters), (name) => ["PUT /services/web/a", { ...instance, meta: { [name]: name } }]),
  each(text(192), (id) => ["PUT /services/web/b", { ...instance, checks: [{ kind: "ttl", ttl: 60, id }] }]),
  each(names(services.checksPerInstance), (all) => [
    "PUT /services/web/c",
    { ...instance, checks: all.map((id) => ({ kind: "ttl", ttl: 60, id })) },
  ]),
  each(text(128), (id) => ["POST /services", { register: [{ ...instance, service: "web", instance: id }] }]),
  each(inUrl(requests.keyBytes), (key) => [`PUT /v1/kv/${key}?flags=1`, "1"]),
  each(whole(1), (index) => [`PUT /v1/kv/a?cas=${index}`, "1"]),
  each(text(255), (ID) => [consulRegister, { ...consulService, ID, Check: { TTL: "60s" } }]),
  each(text(255), (CheckID) => [consulRegister, { ...consulService, Check: { CheckID, TTL: "60s" } }]),
  each(text(255), (Node) => ["PUT /v1/catalog/register", { Node, Address: "127.0.0.1" }]),
  each(inBase64(requests.keyBytes), (key) => ["POST /v3/kv/put", { key }]),
  each(inBase64(requests.keyBytes), (key) => ["POST /v3/kv/deleterange", { key, range_end: key }]),
  each(inBase64(store.storedKeyBytes), (key) => [
    "POST /v3/kv/txn",
    { compare: [{ key, target: "VERSION" }], success: [{ request_put: { key: "YQ==" } }] },
  ]),
  each(inBase64(store.storedKeyBytes), (key) => ["POST /v3/election/resign", { leader: { key, rev: 1 } }]),
  each(whole(store.leaseSecondsMax), (TTL) => ["POST /v3/lease/grant", { TTL: String(TTL) }]),
  each(whole(1), (ID) => ["POST /v3/lease/revoke", { ID: String(ID) }]),
];

// --- the property ---

/** A gateway that records why the codec has refused a request or its reply. */
function watchedGateway(): { readonly gateway: Gateway; readonly refusals: unknown[] } {
  const [gateway, refusals] = [new Gateway(), [] as unknown[]];
  const call: Transport["call"] = async (port, to, message, ...rest) => {
    const request = decodeClientRequest(message);
    const reply = request.ok ? await gateway.store.context.transport.call(port, to, message, ...rest) : null;
    const decoded = reply === null ? request : decodeClientReply(reply);
    if (!decoded.ok) refusals.push(decoded.why);
    return reply;
  };
  gateway.context = { ...gateway.context, coalesces: true, transport: { call } };
  return { gateway, refusals };
}

const cases = [...lookups, ...reads, ...writes].map((one) => [one.title, one.requests] as const);

it.each(cases)("[W3] the replica decodes %s", async (_, all) => {
  const { gateway, refusals } = watchedGateway();

  const isDecoded = async (request: Request): Promise<void> => {
    await gateway.root.send(...request);
    expect(refusals).toEqual([]);
  };
  await fc.assert(fc.property(all, isDecoded), { numRuns: 40, plugins: [fc.ignoreEqualValues()], endOnFailure: true });

  expect(gateway.store.asked.length, "the route has refused every value").toBeGreaterThan(0);
});
