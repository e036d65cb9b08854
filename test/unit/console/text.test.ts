/** How the console writes names, figures and values. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import {
  bytesOfHex,
  bytesText,
  commandIn,
  storageText,
  durationText,
  exactDurationText,
  hexText,
  indented,
  plainText,
  plural,
  relativeText,
  timeText,
  visible,
} from "../../../console/state/format.ts";
import { nameInAddress, nameOf, nameOfBytes, path, queryOf } from "../../../console/state/names.ts";
import { differenceOf } from "../../../console/views/keys/difference.ts";
import { isGlobal } from "../../../workers/http/routing/paths.ts";
import { curlOf, fieldsOf, operationsOf, type Document } from "../../../console/views/openapi.ts";
import { openApiText } from "../../../workers/features/openapi/routes/document.js";

it("keeps every byte of a name through an address, and of a value through hex", async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      const { encoded } = nameOfBytes(bytes);
      expect(encoded).not.toMatch(/[/?&#+ ]/);
      expect(nameInAddress(encoded).bytes).toEqual(bytes);
      expect(bytesOfHex(hexText(bytes))).toEqual(bytes);
    }),
  );
  expect(nameInAddress("50%/é%2f").text).toBe("50%/é/");
  expect(nameOf("/w==", "base64")).toMatchObject({ text: "%FF", isText: false });
  expect(["f f", "0x", "abc"].map(bytesOfHex)).toEqual([null, null, null]);
});

it("never rounds a duration that a user has set", () => {
  const seconds = [0, 0.5, 1.5, 30, 90, 90.25, 3_660, 3_661, 86_400, 86_460];
  expect(seconds.map(exactDurationText).join()).toBe(
    "0 s,0.5 s,1.5 s,30 s,1 min 30 s,90.25 s,1 h 1 min,3661 s,1 d,86460 s",
  );
});

it("encodes the values of paths and queries", () => {
  expect(path`/kv/${"a/b"}/${7}`).toBe("/kv/a%2Fb/7");
  expect(queryOf({ a: "x=", b: "", c: null, d: 0, e: false })).toBe("?a=x%3D&d=0&e=false");
  expect(queryOf({ a: undefined })).toBe("");
});

it("writes storage in the decimal units of a quota", () => {
  expect([undefined, 0, 999, 1_000, 200_704, 999_999, 1_843_200, 4e9, 2e12].map(storageText).join()).toBe(
    "unknown,0 B,999 B,1 kB,201 kB,1 MB,1.84 MB,4 GB,2000 GB",
  );
});

it("names the namespace in a command, before the program that it runs", () => {
  expect(commandIn("default", "synod kv put a b")).toBe("synod kv put a b");
  expect(commandIn("shop", "synod kv put a b")).toBe("synod kv put a b --namespace shop");
  expect(commandIn("shop", "synod lock a -- sleep 1")).toBe("synod lock a --namespace shop -- sleep 1");
});

it("writes figures with their units", () => {
  expect([undefined, 0, 1023, 1024, 1536, 10_300, 2 ** 20, 2 ** 41].map(bytesText).join()).toBe(
    "unknown,0 B,1023 B,1 KiB,1.5 KiB,10 KiB,1 MiB,2048 GiB",
  );
  expect([-1, 0.9, 59, 60, 61, 3_659, 3_660, 90_000].map(durationText).join()).toBe(
    "0 s,0 s,59 s,1 min,1 min 1 s,1 h,1 h 1 min,1 d 1 h",
  );
  expect([0, 5_000, 5_999, 7_000].map((at) => relativeText(at, 5_000))).toEqual(["5 s ago", "now", "now", "in 2 s"]);
  expect([0, 1, 1_000].map((count) => plural(count, "key"))).toEqual(["0 keys", "1 key", "1,000 keys"]);
  expect(timeText(86_399_999, "utc")).toBe("1970-01-01 23:59:59 UTC");
});

it("shows invisible characters, and edits only text that a field keeps", () => {
  expect(visible("a\0\n\u202eb é")).toBe("a\\u0000\\u000a\\u202eb é");
  const isPlain = (text: string): boolean => plainText(new TextEncoder().encode(text)) === text;
  expect(["", "a\tb\n", "a\r\nb\r\n", "\ufeffa"].filter(isPlain)).toHaveLength(4);
  expect(["a\0", "a\rb", "a\r\nb\n"].filter(isPlain)).toEqual([]);
});

it("indents JSON like JSON.stringify, but keeps its digits", async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue({ maxDepth: 4 })), (value) => {
      expect(indented(JSON.stringify(value, undefined, "\t"))).toBe(JSON.stringify(value, undefined, 2));
    }),
  );
  expect(indented("[12345678901234567891,1.0]")).toBe("[\n  12345678901234567891,\n  1.0\n]");
  expect(["7", "null", "{a}"].map(indented)).toEqual([null, null, null]);
  expect(indented("[".repeat(1_000) + "]".repeat(1_000))?.length).toBeLessThan(100_000);
});

it("finds a difference that contains both texts", async () => {
  const text = fc.array(fc.constantFrom("a", "b", "c", "")).map((lines) => lines.join("\n"));
  await fc.assert(
    fc.property(text, text, (before, after) => {
      const without = (left: string): string =>
        differenceOf(before, after)
          .flatMap(([mark, line]) => (mark === left ? [] : line))
          .join("\n");
      expect([without("+"), without("-")]).toEqual([before, after]);
    }),
  );
  expect(
    differenceOf("a\nb\nc\nd", "x\na\nc\ny")
      .map((line) => line.join(""))
      .join(),
  ).toBe("+x, a,-b, c,-d,+y");
});

it("makes examples and fields of the real OpenAPI document", () => {
  const document = JSON.parse(openApiText) as Document;
  const operations = operationsOf(document);
  const curl = (id: string, needsToken: boolean, namespace = "default"): string[] =>
    operations
      .filter(({ operationId }) => operationId === id)
      .map((one) => curlOf(document, one, { url: "http://s", namespace, needsToken }));
  expect(curl("getKey", true)).toEqual([`curl -H "Authorization: Bearer $SYNOD_TOKEN" http://s/kv/greeting`]);
  expect(curl("grantLease", false)).toEqual([`curl -X POST --json '{"ttl":300,"id":"7"}' http://s/leases`]);
  for (const one of operations) {
    const [inShop] = curl(one.operationId, false, "shop");
    const advice = `${one.operationId}: let \`globalPath\` in console/views/openapi.ts match the paths of \`isGlobal\``;
    expect(inShop?.includes("http://s/ns/shop/"), advice).toBe(!isGlobal(one.path));
  }
  for (const one of operations)
    expect(curlOf(document, one, { url: "", namespace: "default", needsToken: false }), one.operationId).not.toMatch(
      /undefined|\{\w+\}/,
    );
  expect(fieldsOf(document, { $ref: "#/components/schemas/LeaseRequest" })).toMatchObject([
    { name: "ttl", kind: "integer", isRequired: true },
    { name: "id", kind: "string", isRequired: false },
  ]);
});
