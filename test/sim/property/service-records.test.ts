/** Registry records survive a round trip, invalid ones are rejected, and the key ranges of names never overlap. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import * as keys from "../../../src/services/keys.ts";
import type { InstanceRef, InstanceRecord } from "../../../src/services/model.ts";
import {
  decodeInstance,
  decodeNodeCheck,
  decodeState,
  encodeInstance,
  encodeNodeCheck,
  encodeState,
} from "../../../src/services/records.ts";
import { covers, type KeyRange } from "../../../src/store/shared/transaction.ts";
import { byteString, utf8 } from "../../../src/support/bytes.ts";
import { checks, recordOf } from "../../support/store/service-examples.ts";

const word = fc.stringMatching(/^[a-z][a-z0-9]{0,8}$/);
const text = fc.string({ unit: "grapheme", minLength: 1, maxLength: 20 }).filter((one) => one.isWellFormed());
const pairs = fc.dictionary(word, text, { maxKeys: 4 });

const record: fc.Arbitrary<InstanceRecord> = fc
  .record({
    address: fc.oneof(fc.ipV4(), fc.ipV6(), fc.constant("a.example"), fc.constant("")),
    port: fc.nat(65_535),
    protocol: fc.constantFrom("tcp", "udp"),
    tags: fc.array(text, { maxLength: 4 }),
    meta: pairs,
    weights: fc.record({ passing: fc.nat(100), warning: fc.nat(100) }),
    ttlMs: fc.oneof(fc.constant(null), fc.integer({ min: 1_000, max: 3_600_000 })),
    region: fc.constantFrom("wnam", "weur"),
    checks: fc.subarray([...checks]),
    enableTagOverride: fc.boolean(),
  })
  .map((parts) => recordOf(parts));

describe("[S4] records", () => {
  test("survive a round trip, and equal records have equal bytes", async () => {
    await fc.assert(
      fc.property(record, (one) => {
        const bytes = encodeInstance(one);
        const back = decodeInstance(bytes);
        expect(back).toEqual(one);
        const turned = { ...one, meta: Object.fromEntries(Object.entries(one.meta).toReversed()) };
        expect(encodeInstance(turned)).toEqual(bytes);
      }),
    );
  });

  test("are rejected if a member is missing, extra or of the wrong type", async () => {
    await fc.assert(
      fc.property(record, fc.nat(), fc.constantFrom("missing", "more", "other"), (one, at, how) => {
        const parts: Record<string, unknown> = JSON.parse(new TextDecoder().decode(encodeInstance(one))) as never;
        const names = Object.keys(parts);
        const name = names[at % names.length] ?? "";
        if (how === "more") parts["further"] = 1;
        else if (how === "missing") delete parts[name];
        else parts[name] = { not: "this" };
        // Meta and addresses are maps of strings, so this value is valid for them.
        const isFine = how === "other" && name === "meta";
        expect(decodeInstance(utf8(JSON.stringify(parts))) === null).toBe(!isFine);
      }),
    );
  });

  test("are never decoded from garbage, and decoding never throws", async () => {
    const garbage = fc.oneof(
      fc.uint8Array({ maxLength: 80 }),
      fc.json().map((json) => utf8(json)),
    );
    await fc.assert(
      fc.property(garbage, (bytes) => {
        expect(decodeInstance(bytes)).toBeNull();
        expect(decodeState(bytes)).toBeNull();
        expect(decodeNodeCheck(bytes)).toBeNull();
      }),
    );
  });

  test("of checks also survive a round trip", async () => {
    const state = fc.record({ status: fc.constantFrom("passing", "warning", "critical"), output: text });
    await fc.assert(
      fc.property(fc.constantFrom(...checks), state, (definition, said) => {
        expect(decodeState(encodeState(said))).toEqual(said);
        const check = { definition, state: said };
        expect(decodeNodeCheck(encodeNodeCheck(check))).toEqual(check);
      }),
    );
  });
});

const named = <Name>(pattern: RegExp, make: (text: string) => Name | null): fc.Arbitrary<Name> =>
  fc.stringMatching(pattern).map((one) => {
    const made = make(one);
    if (made === null) throw new Error(`${one} is no name`);
    return made;
  });
// Short names from a small alphabet, so that one is often a prefix of another.
const service = named(/^[a_]([-a0_]?[a0_]){0,2}$/, keys.serviceName);
const node = named(/^[aA]([.-]?[aA0]){0,2}$/, keys.nodeName);
const instance = named(/^[aA0.:@-]{1,3}$/, keys.instanceName);
const check = named(/^[aA0.:@-]{1,3}$/, keys.checkName);
const ref: fc.Arbitrary<InstanceRef> = fc.record({ service, node, instance });

describe("[S5] keys", () => {
  test("of a service lie in its own range, and in no other service's", async () => {
    await fc.assert(
      fc.property(ref, check, service, (one, of, other) => {
        for (const key of [keys.instanceKey(one), keys.stateKey(one, of)]) {
          expect(covers(keys.serviceRange(one.service), key)).toBe(true);
          expect(covers(keys.allServices, key)).toBe(true);
          expect(covers(keys.serviceRange(other), key)).toBe(other === one.service);
        }
      }),
    );
  });

  test("of sorted services form sorted ranges that contain no other registry keys", async () => {
    await fc.assert(
      fc.property(service, service, node, check, (a, b, host, of) => {
        const [first, second] = [a, b].map(keys.serviceRange).toSorted((x, y) => (x.key < y.key ? -1 : 1)) as [
          KeyRange,
          KeyRange,
        ];
        if (a !== b) expect((first.end ?? "") <= second.key).toBe(true);
        const others = [
          keys.nodeKey(host),
          keys.nodeCheckKey(host, of),
          keys.nodeStateKey(host, of),
          keys.checkIndexKey(host, of),
        ];
        for (const key of others)
          expect([first, second, keys.allServices].some((range) => covers(range, key))).toBe(false);
      }),
    );
  });

  test("identify their owner uniquely, with node names in lower case", async () => {
    await fc.assert(
      fc.property(ref, ref, check, (one, other, of) => {
        const small = { ...one, node: one.node.toLowerCase() };
        expect(keys.serviceKeyOf(keys.instanceKey(one))).toEqual({ type: "instance", ref: small });
        expect(keys.serviceKeyOf(keys.stateKey(one, of))).toEqual({ type: "state", ref: small, check: of });
        const same =
          one.service === other.service && keys.sameNode(one.node, other.node) && one.instance === other.instance;
        expect(keys.instanceKey(one) === keys.instanceKey(other)).toBe(same);
        expect(covers(keys.statesRange(one), keys.stateKey(other, of))).toBe(same);
        const sameLease = keys.sameNode(one.node, other.node) && one.instance === other.instance;
        expect(keys.instanceLease(one) === keys.instanceLease(other)).toBe(sameLease);
      }),
    );
  });

  test("that are malformed are rejected", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
        const key = byteString(bytes);
        const read = keys.serviceKeyOf(key);
        if (read === null) return;
        const again = read.type === "instance" ? keys.instanceKey(read.ref) : keys.stateKey(read.ref, read.check);
        expect(again.toLowerCase()).toBe(key.toLowerCase());
      }),
    );
  });
});
