/** Leases, sessions and idempotency keys of one API token are out of the reach of others. */
// oxlint-disable unicorn/no-thenable -- `then` is a list, not a function
import { expect, it } from "vitest";
import { largestTokenNumber, leaseOfToken, leasesOfToken, ownerOf } from "../../../../../src/tokens/lease-owners.ts";
import { leaseId } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { leaseIdOf } from "../../../../../workers/http/routing/names.ts";
import { base64 as b, Client, Gateway, rule } from "../../../../support/gateway/permissions.ts";

const everything = [rule("keys", "read write"), rule("locks", "read write")];

function twoTokens() {
  const gateway = new Gateway();
  return { gateway, first: gateway.token(...everything), second: gateway.token(...everything) };
}

const grant = async (client: Client, id?: string): Promise<string> =>
  String((await client.must("POST /leases", { ttl: 600, id }))["id"]);

it.each([1, 9, largestTokenNumber])(
  "[Z5] the ids of token %i are valid, and end where the next token's begin",
  (number) => {
    const [first, last] = leasesOfToken(number);
    expect([first, last].map((id) => [leaseIdOf(id), ownerOf(id)])).toEqual([
      [first, number],
      [last, number],
    ]);
    expect(ownerOf(String(BigInt(first) - 1n))).toBe(number - 1);
    expect(ownerOf(String(BigInt(last) + 1n))).toBe(number === largestTokenNumber ? 0 : number + 1);
    const chosen = [0n, 1n << 42n, 1n << 43n, 1n << 62n].map((high) => leaseId(String(high + 7n)));
    const own = chosen.map((id) => leaseOfToken(number, id));
    expect(new Set(own).size).toBe(chosen.length);
    expect(own.map((id) => [ownerOf(id), leaseOfToken(number, id)])).toEqual(own.map((id) => [number, id]));
  },
);

// The ids of stored leases. The second lies in the range of the tokens.
it.each([
  ["k4", "272279987930788700"],
  ["k15", "5906739496307619233"],
])("[X1] root's idempotency key %s gives the id that stored leases have", async (key, id) => {
  const { root } = new Gateway();
  expect(await root.must("POST /leases", { ttl: 60 }, { "idempotency-key": key })).toMatchObject({ id });
});

it("[Z5] counters and times that root chooses as ids belong to no token", () => {
  const times = [0n, 3n, 6n, 9n].map((digits) => 4_102_444_800n * 10n ** digits);
  const ids = [1n, 1n << 40n, 1n << 62n, (1n << 63n) - 1n, ...times];
  expect(ids.map((id) => ownerOf(String(id)))).toEqual(ids.map(() => 0));
});

it("[Z5] root draws no id of a token, and keeps the ids that it chooses", async () => {
  const { root } = new Gateway();
  for (let count = 0; count < 40; count += 1) expect(ownerOf(await grant(root))).toBe(0);
  const [id] = leasesOfToken(3);
  expect(await grant(root, id)).toBe(id);
  expect(ownerOf("lock/a/1")).toBe(0);
});

it.each(["a token", "root"])("[Z5] the lease of %s does not exist for another token", async (who) => {
  const { gateway, first, second } = twoTokens();
  const owner = who === "root" ? gateway.root : first;
  const id = await grant(owner);
  await owner.must(`PUT /kv/a?lease=${id}`, "x");
  const tied = { key: "b", value: "x", lease: id };
  const etcdTied = { key: b("b"), lease: id };
  const requests: readonly (readonly [string, (object | string)?])[] = [
    [`GET /leases/${id}?keys=true`],
    [`PUT /leases/${id}`],
    [`DELETE /leases/${id}`],
    [`PUT /kv/b?lease=${id}`, "x"],
    ["POST /txn", { then: [{ put: tied }] }],
    ["POST /txn", { if: [{ key: "a", version: { equal: 9 } }], else: [{ txn: { then: [{ put: tied }] } }] }],
    ["POST /v3/kv/put", etcdTied],
    ["POST /v3/kv/txn", { success: [{ request_put: etcdTied }] }],
    ["POST /v3/lease/revoke", { ID: id }],
  ];
  for (const [line, body] of requests) expect((await second.send(line, body)).status, line).toBe(404);
  const batch = await second.must("POST /batch", { operations: [{ put: tied }] });
  expect(batch["results"]).toMatchObject([{ status: 404 }]);
  expect(await second.must("POST /v3/lease/timetolive", { ID: id, keys: true })).toEqual({
    header: expect.anything() as unknown,
    ID: id,
    TTL: "-1",
  });
  expect((await second.must("POST /v3/lease/keepalive", { ID: id }))["result"]).not.toHaveProperty("TTL");
  for (const call of ["lock/lock", "election/campaign"]) {
    expect((await second.send(`POST /v3/${call}`, { name: b("l"), lease: id })).text).toContain("lease not found");
  }
  expect(await gateway.root.must(`GET /leases/${id}?keys=true`)).toMatchObject({ keys: [{ key: "a" }] });
});

it.each(["7", "9000000000000000001"])(
  "[Z5] two tokens can both choose the id %s, and use it everywhere",
  async (id) => {
    const { gateway, first, second } = twoTokens();
    const granted = [
      await grant(first, id),
      String((await second.must("POST /v3/lease/grant", { ID: id, TTL: 60 }))["ID"]),
    ];
    expect(granted.map(ownerOf)).toEqual([1, 2]);
    await first.must(`PUT /kv/a?lease=${id}`, "x");
    await second.must("POST /v3/kv/put", { key: b("b"), lease: id });
    await second.must("POST /v3/lock/lock", { name: b("l"), lease: id });
    expect((await second.must("POST /v3/lease/keepalive", { ID: id }))["result"]).toMatchObject({ ID: id, TTL: "60" });
    expect((await first.send("GET /kv/a")).headers.get("synod-lease")).toBe(granted[0]);
    expect(await first.must(`DELETE /leases/${granted[0]}`)).toMatchObject({ deletedKeys: 1 });
    expect(await gateway.root.must(`DELETE /leases/${granted[1]}`)).toMatchObject({ deletedKeys: 2 });
  },
);

it("[Z5] an etcd election without a lease gets one of the token", async () => {
  const { first } = twoTokens();
  const { leader } = await first.must("POST /v3/election/campaign", { name: b("e") });
  expect(ownerOf((leader as { readonly lease: string }).lease)).toBe(1);
  first.rules = [rule("keys", "write", "e/")];
  await first.must("POST /v3/election/proclaim", { leader, value: b("x") });
  await first.must("POST /v3/election/resign", { leader });
});

it("[Z5] a token lists its own leases, page by page, between many others", async () => {
  const gateway = new Gateway();
  const token = new Client(gateway, 9, everything);
  const [low, high] = leasesOfToken(token.number);
  const own = [
    await grant(token, low),
    await grant(token, high),
    await grant(token, String(BigInt(low) + 1n)),
  ].toSorted();
  const others = Array.from({ length: limits.requests.pageKeys + 1 }, (_, at) =>
    String(BigInt(low) / 10n + BigInt(at + 1)),
  );
  for (const id of [...others, String(BigInt(low) - 1n), String(BigInt(high) + 1n)]) {
    gateway.store.do({ type: "grant", lease: leaseId(id), ttlMs: 60_000 });
  }
  const one = await token.must("GET /leases?limit=2");
  const two = await token.must(`GET /leases?limit=1&cursor=${String(one["cursor"])}`);
  expect([one["leases"], two["leases"], two["cursor"]]).toMatchObject([
    [{ id: own[0] }, { id: own[1] }],
    [{ id: own[2] }],
    null,
  ]);
  expect((await token.must("POST /v3/lease/leases", {}))["leases"]).toEqual(own.map((ID) => ({ ID })));
  expect((await gateway.root.must("POST /v3/lease/leases", {}))["leases"]).toHaveLength(others.length + 5);
});

it("[Z6] an idempotency key belongs to its token", async () => {
  const { gateway, first, second } = twoTokens();
  const clients = [gateway.root, first, second];
  const key = (name: string) => ({ "idempotency-key": name.padEnd(limits.requests.idempotencyKeyCharacters, "k") });
  const requests = [
    ["PUT /kv/a", "x", "revision"],
    ["POST /batch", { operations: [{ put: { key: "a", value: "x" } }] }, "results"],
    ["POST /leases", { ttl: 60 }, "id"],
  ] as const;
  for (const [line, body, field] of requests) {
    const results = new Set<string>();
    for (const client of [...clients, ...clients])
      results.add(JSON.stringify((await client.must(line, body, key(field)))[field]));
    expect(results.size, line).toBe(clients.length);
  }
});

it("[Z6] another token neither joins nor withdraws a request for a lock", async () => {
  const { first, second } = twoTokens();
  const key = { "idempotency-key": "k" };
  await first.must("POST /locks/l", { ttl: 600 }, key);
  expect((await second.send("POST /locks/l", { ttl: 600 }, key)).status).toBe(409);
  expect(await second.must("DELETE /locks/l/requests/k")).toMatchObject({ withdrawn: false });
  expect(await first.must("DELETE /locks/l/requests/k")).toMatchObject({ withdrawn: true });
});

it("[Z6] a session belongs to its token", async () => {
  const { gateway, first, second } = twoTokens();
  const at = (sequence: number) => ({
    "synod-session": "s".repeat(limits.requests.idempotencyKeyCharacters),
    "synod-sequence": String(sequence),
  });
  for (const client of [gateway.root, first, second]) await client.must("PUT /kv/a", "x", at(1));
  await first.must("PUT /kv/a", "x", at(2));
  expect((await second.send("PUT /kv/a", "x", at(3))).json).toMatchObject({ code: "out-of-order", expected: 2 });
});
