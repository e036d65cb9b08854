/** A registration from a Consul client is either accepted completely or rejected with an error in Consul's format. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { agentNode } from "../../../../../src/services/keys.ts";
import { asRegistered } from "../../../../../src/services/checks/probes.ts";
import { ConsulError } from "../../../../../workers/compat/consul/errors.ts";
import {
  callerOf,
  catalogCheckOf,
  checkOf,
  truncated,
} from "../../../../../workers/compat/consul/services/register-body.ts";
import type { NewCheck } from "../../../../../workers/compat/consul/services/register-body.ts";
import { allowed, fields, service, ofCheck, one } from "./registration.ts";

function check(value: object): NewCheck {
  const [only] = service({ Name: "web", Check: value }).checks;
  if (only === undefined) throw new Error("no check");
  return only;
}

describe("a service", () => {
  it("needs nothing but a name", () => {
    expect(service({ Name: "Web" })).toEqual({
      ref: { service: "web", node: "synod", instance: "Web" },
      record: {
        address: "192.0.2.1",
        port: 0,
        protocol: "tcp",
        tags: [],
        meta: {},
        weights: { passing: 1, warning: 1 },
        region: "weur",
        ttlMs: null,
        checks: [],
        taggedAddresses: {},
        enableTagOverride: false,
        spelling: "Web",
      },
      checks: [],
      namesRegion: false,
    });
  });

  it("accepts the empty values that clients send", () => {
    const nothing = { ID: "", Tags: null, Address: "", Meta: null, Weights: null, Check: null, Checks: [], Kind: "" };
    const mesh = {
      Proxy: { Mode: "", MeshGateway: {}, Expose: {} },
      Connect: { Native: false },
      Namespace: "",
      Partition: "default",
    };
    expect(service({ Name: "Web", ...nothing, ...mesh })).toEqual(service({ Name: "Web" }));
  });

  it("is in the region that it names", () => {
    expect(service({ Name: "web", Locality: { Region: "enam", Zone: "x" } }).record.region).toBe("enam");
  });
});

describe("a check", () => {
  it.each<readonly [string, object, object]>([
    ["a TTL", { TTL: "1500ms" }, { kind: "ttl", ttlMs: 1500, check: "service:web", name: "Service 'web' check" }],
    ["a TTL in nanoseconds", { TTL: 2_000_000_000 }, { kind: "ttl", ttlMs: 2000 }],
    [
      "HTTP",
      {
        HTTP: "https://192.0.2.1/",
        Interval: "10s",
        method: "post",
        Header: { "X-A": ["b", "c"] },
        Body: "x",
        Timeout: "1m",
      },
      {
        kind: "http",
        url: "https://192.0.2.1/",
        intervalMs: 10_000,
        timeoutMs: 10_000,
        method: "POST",
        headers: { "X-A": "b, c" },
        body: "x",
      },
    ],
    [
      "TCP",
      { TCP: "[2001:db8::1]:80", Interval: "60s" },
      { kind: "tcp", host: "2001:db8::1", port: 80, timeoutMs: 10_000 },
    ],
    [
      "a short interval",
      { TCP: "db.internal:80", Interval: "1ms" },
      { kind: "tcp", host: "db.internal", intervalMs: 1000 },
    ],
    [
      "thresholds",
      { TCP: "h:1", Interval: "1s", SuccessBeforePassing: 2, FailuresBeforeCritical: 3, FailuresBeforeWarning: 3 },
      { successBeforePassing: 2, failuresBeforeCritical: 3 },
    ],
    ["an alias of a service", { AliasService: "db" }, { kind: "alias", node: "synod", instance: "db" }],
    ["an alias of a node", { AliasNode: "n1" }, { kind: "alias", node: "n1", instance: null }],
    ["a removal", { TTL: "1s", DeregisterCriticalServiceAfter: "90m" }, { deregisterAfterMs: 5_400_000 }],
    ["none", { TTL: "1s", DeregisterCriticalServiceAfter: "0s" }, { deregisterAfterMs: null }],
  ])("of %s", (_, sent, expected) => {
    expect(asRegistered(check(sent).definition)).toMatchObject(expected);
  });

  it("starts with the given status, or as critical", () => {
    expect(check({ TTL: "1s" })).toMatchObject({ state: { status: "critical", output: "" }, isStated: false });
    expect(check({ TTL: "1s", Status: "warning", Output: "x" })).toMatchObject({
      state: { status: "warning", output: "x" },
      isStated: false,
    });
  });

  it("of the catalog is whatever its monitor says", () => {
    const sent = { CheckID: "c", Name: "c", ServiceID: "web", Type: "http", Definition: { HTTP: "http://127.0.0.1/" } };
    expect(catalogCheckOf(fields(sent), agentNode)).toMatchObject({
      instance: "web",
      check: { definition: { kind: "plain", check: "c" }, state: { status: "critical" } },
    });
  });
});

describe("what a client sends", () => {
  it("is a check that can be stored, or a 400", async () => {
    const owner = { node: agentNode, instance: null, id: null, name: "check" };
    await fc.assert(
      fc.property(one([...ofCheck, "Name"]), (sent) => {
        try {
          expect(checkOf(fields(sent), owner, allowed, "").definition.check).toMatch(/./);
        } catch (error) {
          expect(error).toBeInstanceOf(ConsulError);
        }
      }),
      { numRuns: 1000 },
    );
  });
});

it("cuts an output to what is kept, and never through a character", () => {
  expect(truncated("x".repeat(4096))).toHaveLength(4096);
  const long = truncated(`x${"😀".repeat(4000)}`);
  expect(long.length).toBeLessThanOrEqual(4096);
  expect(long.isWellFormed()).toBe(true);
});

it("takes a caller's address only from the platform", () => {
  expect(callerOf(new Headers({ "cf-connecting-ip": "2001:db8::1" }))).toBe("2001:db8::1");
  expect(callerOf(new Headers({ "x-forwarded-for": "203.0.113.1" }))).toBe("127.0.0.1");
});
