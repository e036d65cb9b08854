/** The operation `add` through the gateway's routes, in front of a real store. */
// oxlint-disable unicorn/no-thenable -- `then` is a list, not a function
import { describe, expect, it } from "vitest";
import { decodeOutcome, encodeOutcome } from "../../../../../src/store/commands/outcome-codec.ts";
import { revision } from "../../../../../src/support/brand.ts";
import { growthOf } from "../../../../../src/replica/writes/growth.ts";
import { withoutResponses } from "../../../../../src/wire/message-size.ts";
import { Gateway, rule, type Client } from "../../../../support/gateway/permissions.ts";
import { Driver, key, txn } from "../../../../support/store/driver.ts";
import { nest, transaction } from "../../../../support/store/transactions.ts";

const most = Number.MAX_SAFE_INTEGER;

async function batch(client: Client, operations: readonly object[], headers = {}): Promise<readonly unknown[]> {
  return (await client.must("POST /batch", { operations }, headers))["results"] as unknown[];
}
const add = async (client: Client, fields: object, headers = {}): Promise<unknown> =>
  (await batch(client, [{ add: { key: "n", by: 1, ...fields } }], headers))[0];
const valueOf = async (client: Client, name = "n"): Promise<string> => (await client.send(`GET /kv/${name}`)).text;

describe("[V6] an add", () => {
  it("begins at 0, stops at its bounds, and is independent of the others in its batch", async () => {
    const { root } = new Gateway();
    expect(await add(root, { by: -1, min: 0 })).toMatchObject({ problem: { current: 0 } });
    expect((await root.send("GET /kv/n")).status).toBe(404);
    expect(await add(root, { by: 2, max: 2 })).toEqual({ status: 200, key: "n", value: 2, revision: 2 });
    const take = { add: { key: "n", by: -1, min: 0 } };
    expect(await batch(root, [take, take, take, { add: { key: "n", by: 3, max: 2 } }])).toMatchObject([
      { value: 1 },
      { value: 0 },
      { status: 409, problem: { code: "out-of-bounds", key: "n", current: 0, outcome: "not-applied" } },
      { problem: { code: "out-of-bounds", detail: expect.stringContaining("above max") as unknown } },
    ]);
    expect(await valueOf(root)).toBe("0");
  });

  it.each([
    ["42\n", 43],
    ["\uFEFF 42\r\n", 43],
    ["+007", 8],
    ["-0", 1],
    ["-1", 0],
    ["42.0", 43],
    ["4.2e1", 43],
    ["4200E-2", 43],
    [String(most - 1), most],
    ...["", " ", "4 2", "0x10", "1,000", "1.5", "1e-1", "1e-999", '"42"', "null", "Infinity", "٤٢", "1".repeat(65)]
      .concat(["1.00000000000000000001", "9007199254740990.5", "7".repeat(100_000)])
      .map((text): [string, string] => [text, "not-an-integer"]),
    ...[String(most), "9007199254740993", "-9007199254740992", "1e999"].map((text): [string, string] => [
      text,
      "counter-overflow",
    ]),
  ])("reads the stored value number %#", async (stored, expected) => {
    const { root } = new Gateway();
    await batch(root, [{ put: { key: "n", value: stored } }]);
    const isSum = typeof expected === "number";
    expect(await add(root, {})).toMatchObject(isSum ? { value: expected } : { problem: { code: expected, key: "n" } });
    expect(await valueOf(root)).toBe(isSum ? String(expected) : stored);
  });

  it.each([{ by: 1.5 }, { by: "1" }, { by: most + 1 }, { by: undefined }, { min: 2, max: 1 }, { if: "absent" }])(
    "refuses the fields %j",
    async (fields) => {
      const operations = [{ add: { key: "n", by: 1, ...fields } }];
      const { json } = await new Gateway().root.send("POST /batch", { operations });
      expect(json).toMatchObject({ code: "invalid-body", detail: expect.stringContaining("0.add") as unknown });
    },
  );

  it("[X1] counts once under an idempotency key, and repeats its result", async () => {
    const { root } = new Gateway();
    const [first, second] = [{ "idempotency-key": "first" }, { "idempotency-key": "second" }];
    const results = [await add(root, {}, first), await add(root, { max: 1 }, second)];
    await add(root, { by: -5 });
    expect([await add(root, {}, first), await add(root, { max: 1 }, second)]).toEqual(results);
    expect(await add(root, { by: 2 }, first)).toMatchObject({ problem: { code: "idempotency-key-reused" } });
    expect(await valueOf(root)).toBe("-4");
  });

  it("[Z5] ties its key to the token's own lease, and then keeps that lease", async () => {
    const gateway = new Gateway();
    const [owner, other] = [gateway.token(rule("keys", "read write")), gateway.token(rule("keys", "read write"))];
    const { id } = await owner.must("POST /leases", { id: "7", ttl: 60 });
    expect(await add(other, { lease: id })).toMatchObject({ problem: { code: "lease-not-found" } });
    expect(await add(owner, { lease: "7" })).toMatchObject({ value: 1 });
    expect(await add(other, {})).toMatchObject({ value: 2 });
    expect(await owner.must("DELETE /leases/7")).toMatchObject({ deletedKeys: 1 });
    expect(await add(other, {})).toMatchObject({ value: 1 });
  });

  it("is a put for etcd's and Consul's clients", async () => {
    const { root } = new Gateway();
    await root.must("PUT /v1/kv/n?flags=9", "41");
    await add(root, {});
    expect(JSON.parse((await root.send("GET /v1/kv/n")).text)).toMatchObject([{ Value: btoa("42"), Flags: 9 }]);
    const { kvs } = await root.must("POST /v3/kv/range", { key: btoa("n") });
    expect(kvs).toMatchObject([{ value: btoa("42"), version: "2" }]);
  });

  it("[O1] is refused in a prefix that has moved", async () => {
    const { root } = new Gateway();
    await root.must("PUT /moves?prefix=n", { to: "shop", state: "moved" });
    expect(await add(root, {})).toMatchObject({ problem: { code: "prefix-moved" } });
  });

  it("[O3] counts as data for the quota", () => {
    const step = { type: "add", key: key("n"), by: 1, min: null, max: null, lease: "keep" } as const;
    const operation = txn(transaction([], [], [nest(transaction([], [step]))]));
    expect(growthOf(new Driver().store, { operation }, 1)).toBe("data");
  });

  it("has outcomes that survive their encoding, and a sum that survives a full message", () => {
    const at = revision(3);
    const added = { type: "txn", revision: at, succeeded: true, responses: [{ type: "add", value: -most }] } as const;
    const counter = { key: key("n"), current: -1 };
    const refused = { type: "refused", why: "below-min", revision: at, compactedRevision: at, counter } as const;
    for (const outcome of [added, refused]) expect(decodeOutcome(encodeOutcome(outcome))).toEqual(outcome);
    expect(withoutResponses(added)).toEqual(added);
  });
});

const transfer = (by: number): readonly object[] => [
  { put: { key: "note", value: String(by) } },
  { add: { key: "bob", by } },
  { txn: { then: [{ add: { key: "ada", by: -by, min: 0 } }] } },
];

describe("[V7] a transaction", () => {
  it("applies all of its adds or nothing, and later steps read the sums", async () => {
    const { root } = new Gateway();
    await root.must("PUT /kv/ada", "1234");
    const { status, json } = await root.send("POST /txn", { then: transfer(1235) });
    expect([status, json]).toMatchObject([409, { code: "out-of-bounds", key: "ada", current: 1234 }]);
    expect(json["detail"]).not.toContain("1234");
    expect((await root.must("GET /kv"))["keys"]).toHaveLength(1);
    const unchosen = [{ add: { key: "ada", by: 1, max: 0 } }];
    expect(
      await root.must("POST /txn", { then: [...transfer(34), { get: { key: "bob" } }], else: unchosen }),
    ).toMatchObject({
      revision: 3,
      results: [
        {},
        { add: { value: 34 } },
        { txn: { results: [{ add: { value: 1200 } }] } },
        { get: { keys: [{ value: "34" }] } },
      ],
    });
  });

  it.each([{ add: { key: "n", by: 1 } }, { put: { key: "n", value: "1" } }, { delete: { prefix: "" } }])(
    "cannot combine an add with %j",
    async (other) => {
      const { json } = await new Gateway().root.send("POST /txn", { then: [other, { add: { key: "n", by: 1 } }] });
      expect(json["code"]).toBe("duplicate-key");
    },
  );

  it("of a job's result leaves the attempt running after a refused add, and counts a repeated report once", async () => {
    const { root } = new Gateway();
    await root.must("PUT /kv/ada", "10");
    await root.must("POST /queues/pay/jobs", { data: null });
    const [{ id, token }] = (await root.must("POST /queues/pay/claims", {}))["jobs"] as [{ id: string; token: number }];
    const report = async (by: number) =>
      root.send("POST /attempts", {
        attempts: [{ id, token, done: by, writes: transfer(by), jobs: [{ queue: "mail", data: by }] }],
      });
    expect((await report(11)).json).toMatchObject({ code: "out-of-bounds", key: "ada", current: 10 });
    expect(await root.must(`GET /jobs/${id}`)).toMatchObject({ state: "running" });
    for (const _ of [1, 2]) expect((await report(4)).json).toMatchObject({ results: [{ status: 200 }] });
    expect([await valueOf(root, "ada"), await valueOf(root, "bob")]).toEqual(["6", "4"]);
    expect(await root.must("GET /queues/mail")).toMatchObject({ jobs: { waiting: 1 } });
  });
});

it.each(["read", "write"])("[Z1] an add needs read and write, not only %s", async (may) => {
  const gateway = new Gateway();
  await gateway.root.must("PUT /kv/n", "1234");
  const client = gateway.token(rule("keys", may), rule("jobs", "work"));
  const operations = [{ add: { key: "n", by: 0, max: 0 } }];
  const responses = [
    await client.send("POST /batch", { operations }),
    await client.send("POST /txn", { else: [{ txn: { then: operations } }] }),
    await client.send("POST /attempts", { attempts: [{ id: "q:2-0", token: 3, done: 1, writes: operations }] }),
  ];
  for (const { text } of responses) expect(text).toContain('"code":"forbidden"');
});
