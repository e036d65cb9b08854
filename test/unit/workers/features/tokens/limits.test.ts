/** The forms of secrets and addresses, and the rate and size limits of a token. */
import { crc32 } from "node:zlib";
import { describe, expect, it } from "vitest";
import { drawSecret, drawTokenId, formOf, isTokenId, isTokenName } from "../../../../../src/tokens/secrets.ts";
import { seededRandom } from "../../../../../src/support/random.ts";
import { addressRangeIn, clientAddressOf } from "../../../../../workers/http/permissions/addresses.ts";
import { clientOf } from "../../../../../workers/isolate/scheduler/fair-scheduler.ts";
import { charge, chargeMore } from "../../../../../workers/http/permissions/token-limits.ts";
import { problemOf } from "../../../../../workers/http/responses/problems.ts";
import { rotateToken } from "../../../../../workers/features/tokens/changes.ts";
import { admitToken } from "../../../../support/gateway/http.ts";
import { always, Deployment } from "./deployment.ts";

it("a secret has its id, 32 random characters and a CRC-32, which reveals every changed character", () => {
  const random = seededRandom(1);
  const id = drawTokenId(random);
  const secret = drawSecret(random, id, "synod");
  expect(secret).toMatch(new RegExp(`^synod_${id}_[0-9A-Za-z]{38}$`));
  const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  const sum = Array.from(secret.slice(-6)).reduce((total, digit) => total * 62 + digits.indexOf(digit), 0);
  expect([sum, formOf(secret), isTokenId(id)]).toEqual([crc32(secret.slice(0, -6)), { type: "synod", id }, true]);
  expect(new Set(Array.from({ length: 50 }, () => drawSecret(random, id, "synod").slice(19, 51)).join("")).size).toBe(
    62,
  );
  for (let at = 19; at < secret.length; at += 1) {
    expect(formOf(secret.slice(0, at) + (secret[at] === "a" ? "b" : "a") + secret.slice(at + 1)).type).toBe("mistyped");
  }
  expect([secret.slice(0, -1), "synod_dev", ""].map((one) => formOf(one).type)).toEqual(["mistyped", "other", "other"]);
});

it("a name cannot be taken for an id, a path or root", () => {
  expect(["a", "orders-api.v_2", "a".repeat(63)].filter((name) => !isTokenName(name))).toEqual([]);
  const refused = [
    "",
    "7kf2m9qd4xw1",
    "Orders",
    "a/b",
    "a".repeat(64),
    "self",
    "exchange",
    "root",
    "system",
    "anonymous",
    "synod_a",
  ];
  expect(refused.filter(isTokenName)).toEqual([]);
});

it.each([
  [{ clientIp: "127.0.0.1:4711" }, "203.0.113.9", "127.0.0.1"],
  [{ clientIp: "[::1]:4711" }, "203.0.113.9", "::1"],
  [{ clientIp: "[::ffff:10.0.0.1]:4711" }, "", "10.0.0.1"],
  [{ clientIp: "unix:/socket" }, "203.0.113.9", null],
  [{ colo: "FRA" }, "2001:DB8:0::1", "2001:db8::1"],
  [undefined, "0x7f.1", null],
])("[Z14] with %j and the header %s, the client's address is %s", (cf, header, address) => {
  expect(clientAddressOf({ cf, headers: new Headers({ "cf-connecting-ip": header }) })).toBe(address);
});

it.each([
  ["203.0.113.7", "203.0.113.7/32"],
  ["0.0.0.0/0", "0.0.0.0/0"],
  ["2001:DB8::1", "2001:db8::1/128"],
  ["::ffff:10.0.0.0/104", "10.0.0.0/8"],
  ["::ffff:10.0.0.0/95", null],
  ["10.0.0.0/33", null],
  ["10.0.0.0/", null],
  ["010.0.0.1", null],
  ["example.com", null],
])("the range %s is %s", (text, range) => {
  expect(addressRangeIn(text)).toBe(range);
});

describe("[Z15] a token", () => {
  it("sends its rate at once, then as much per second, whichever secret it uses", async () => {
    const synod = new Deployment();
    const { id, secret } = await synod.create({ rate: 4 });
    const rotated = await rotateToken(synod.root, id, { overlap: 600, replace: false, format: "synod" }, always);
    const gateway = synod.gateway();
    const [first, second] = [await synod.as(secret, gateway), await synod.as(rotated.secret ?? "", gateway)];
    const other = await synod.as((await synod.create({ rate: 4 })).secret, gateway);
    const accepted = (): number =>
      [first, second, first, second, first, second].filter((one) => !charge(one, 0)).length;
    expect([accepted(), charge(other, 0), charge(gateway, 1e9)]).toEqual([4, null, null]);
    expect(charge(first, 0)).toMatchObject({ code: "rate-limited", options: { headers: { "retry-after": "1" } } });
    const after = (ms: number): number => (synod.store.skip(ms), accepted());
    expect([after(249), after(1), after(500), after(60_000)]).toEqual([0, 1, 2, 4]);
  });

  it("waits for the operations of a batch beyond its rate", async () => {
    const synod = new Deployment();
    const context = await synod.as((await synod.create({ rate: 10 })).secret);
    chargeMore(context, 59);
    expect(charge(context, 0)?.options.headers).toEqual({ "retry-after": "5" });
    synod.store.skip(5000);
    expect(charge(context, 0)).toBeNull();
  });

  it.each([1, 15])("with a rate of %i waits 5 s after the largest batch", async (rate) => {
    const synod = new Deployment();
    const context = await synod.as((await synod.create({ rate })).secret);
    chargeMore(context, 1000);
    expect(charge(context, 0)?.options.headers).toEqual({ "retry-after": "5" });
    synod.store.skip(5000);
    expect(charge(context, 0)).toBeNull();
  });

  it.each([
    ["PUT /locks/a/2", "POST /batch"],
    ["PUT /ns/shop/locks/a/2", "POST /locks/b"],
    ["DELETE /locks/a/2", "PUT /kv/locks/a"],
    ["PUT /elections/a/2", "POST /attempts"],
    ["PUT /leases/7", "POST /services"],
    ["POST /attempts", "POST /limits"],
    ["POST /services", "GET /services/web"],
    ["PUT /services/web/a/checks/alive", "POST /batch"],
    ["POST /nodes/a/results", "POST /batch"],
    ["PUT /v1/session/renew/a", "PUT /v1/kv/a"],
    ["GET /v1/agent/check/pass/a", "GET /v1/kv/a"],
    ["PUT /agent/web-1/v1/session/renew/a", "PUT /agent/web-1/v1/kv/a"],
    ["PUT /ns/shop/agent/web-1/v1/agent/check/update/a", "PUT /v1/session/renew/a"],
    ["PUT //v1/session/renew/a", "PUT /v1/kv/v1/session/renew/a"],
    ["GET /v3/lease/keepalive", "GET /v3/watch"],
    ["POST /v3/lease/keepalive", "POST /v3/kv/range"],
  ])("has its rate for %s after a burst of %s", async (renewal, burst) => {
    const synod = new Deployment();
    const { secret } = await synod.create({ rate: 2 });
    const gateway = synod.gateway();
    const answers: string[] = [];
    for (const line of [burst, burst, burst, renewal, renewal, renewal]) {
      const [method = "", path] = line.split(" ");
      try {
        await admitToken(gateway, new Request(`http://synod.test${path}`, { method }), secret, false);
        answers.push("accepted");
      } catch (error) {
        answers.push(problemOf(error).code);
      }
    }
    expect(answers).toEqual(["accepted", "accepted", "rate-limited", "accepted", "accepted", "rate-limited"]);
  });

  it("sends at most maxBytes, and a larger request does not use its rate", async () => {
    const synod = new Deployment();
    const context = await synod.as((await synod.create({ rate: 1, maxBytes: 100 })).secret);
    expect([charge(context, 101)?.code, charge(context, 100)]).toEqual(["body-too-large", null]);
  });

  it("is one client in the gateway's turns, whatever its headers are", () => {
    const names = ["a", "b"].flatMap((id) =>
      ["curl", "node"].map((agent) => clientOf(new Headers({ "user-agent": agent }), { root: false, id })),
    );
    expect(names).toEqual(["a", "a", "b", "b"]);
  });
});
