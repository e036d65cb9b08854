/** Parsing of paths and queries loses no bytes and decodes nothing twice. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { byteString } from "../../../../src/support/bytes.ts";
import { decisionIdIn, instanceIn, keyIn, serviceIn } from "../../../../workers/http/routing/names.ts";
import { namespaceOf, partsOf, pathBytes, percentDecoded } from "../../../../workers/http/routing/paths.ts";
import {
  bytesParameter,
  choiceParameter,
  flagParameter,
  repeatable,
  textParameter,
  wholeParameter,
} from "../../../../workers/http/routing/parameters.ts";
import { Query } from "../../../../workers/http/routing/query.ts";
import { codeOf } from "../problem.ts";

describe("the parts of a URL", () => {
  it.each([
    ["http://h/kv/a?b=c", { namespace: null, path: "/kv/a", query: "b=c" }],
    ["http://h/ns/team-1/kv/a%2Fb", { namespace: "team-1", path: "/kv/a%2Fb", query: "" }],
    ["http://h/kv/a/../b", { namespace: null, path: "/kv/a/../b", query: "" }],
    ["http://h/kv/a\\b", { namespace: null, path: "/kv/a\\b", query: "" }],
    ["https://h:1/ns/x", { namespace: "x", path: "/", query: "" }],
    ["http://h/ns", { namespace: null, path: "/ns", query: "" }],
    ["http://h/ns/", { namespace: "", path: "/", query: "" }],
    ["http://h", { namespace: null, path: "/", query: "" }],
    ["http://h/ns/a/ns/b/kv/c", { namespace: "a", path: "/ns/b/kv/c", query: "" }],
    ["http://h/kv//a?x=?&y=/", { namespace: null, path: "/kv//a", query: "x=?&y=/" }],
  ])("%s", (url, parts) => {
    expect(partsOf(url)).toEqual(parts);
  });

  it("names the namespace, or the default one", () => {
    expect(namespaceOf("http://h/kv/a")).toBe("default");
    expect(namespaceOf(`http://h/ns/${"a".repeat(63)}/kv/a`)).toHaveLength(63);
  });

  it.each(["", "A", "-a", "a-", "a_b", "%61", "a".repeat(64)])("refuses the namespace %j", (name) => {
    expect(codeOf(() => namespaceOf(`http://h/ns/${name}/kv/a`))).toBe("invalid-namespace");
  });
});

describe("percent-decoding", () => {
  it("gives every byte back", async () => {
    await fc.assert(
      fc.property(fc.uint8Array(), (bytes) => {
        const text = [...bytes].map((byte) => `%${byte.toString(16).padStart(2, "0")}`).join("");
        expect(percentDecoded(text)).toEqual(bytes);
      }),
    );
  });

  it("leaves a plus alone in paths, and reads it as a space in queries", () => {
    expect(percentDecoded("a+b")).toEqual(Uint8Array.of(0x61, 0x2b, 0x62));
    expect(percentDecoded("a+b", " ")).toEqual(Uint8Array.of(0x61, 0x20, 0x62));
  });

  it.each(["%", "%4", "%zz", "a%", "%%41", "é", "a b", "\u007f"])("refuses %j", (text) => {
    expect(percentDecoded(text)).toBeNull();
  });

  it.each([".", "..", "a/../b", "a/.", "%2e", "%2E%2e/x", "a/.%2e", "./a"])("refuses the segments of %j", (rest) => {
    expect(codeOf(() => pathBytes(rest))).toBe("invalid-path");
  });

  it.each(["...", ".a", "a..b", "a/...", "..a/b", "%2ea", "a%2F..%2Fb"])("takes %j", (rest) => {
    expect(codeOf(() => pathBytes(rest))).toBe("none");
  });
});

describe("names", () => {
  it("takes a slash in a key either way", () => {
    expect(keyIn("a%2Fb")).toEqual(keyIn("a/b"));
    expect(keyIn("a/b").stored).toBe("ka/b");
  });

  it("takes any byte in a key", () => {
    expect(keyIn("%00%ff").bytes).toEqual(Uint8Array.of(0, 255));
    expect(byteString(keyIn("%F0%9F%98%80").bytes)).toHaveLength(4);
  });

  it("counts a key's bytes, not its escapes", () => {
    expect(codeOf(() => keyIn("%61".repeat(1024)))).toBe("none");
    expect(codeOf(() => keyIn("a".repeat(1025)))).toBe("invalid-key");
    expect(codeOf(() => keyIn(""))).toBe("invalid-key");
  });

  it.each(["", "%00", "%0a", "%ff", "a".repeat(257)])("refuses the decision id %j", (rest) => {
    expect(codeOf(() => decisionIdIn(rest))).toBe("invalid-name");
  });

  it("reads a decision's id as text", () => {
    expect(decisionIdIn("a/%C3%A9%20b")).toBe("a/é b");
  });

  it.each(["", "!a", "%20a", "%00", "%ff", "a".repeat(129)])("refuses the service %j", (rest) => {
    expect(codeOf(() => serviceIn(rest))).toBe("invalid-name");
  });

  it("takes services in either case as one", () => {
    expect(serviceIn("Web")).toBe("web");
  });

  it.each(["", "a%0Ab", "%ff", "a".repeat(256)])("refuses the instance %j", (rest) => {
    expect(codeOf(() => instanceIn(rest))).toBe("invalid-name");
  });
});

describe("queries", () => {
  const a = bytesParameter("a", "Bytes");
  const long = repeatable(textParameter("long-name", "Texts", 3));
  const number = wholeParameter("number", "A number", 1, 10);
  const flag = flagParameter("flag", "A flag");
  const choice = choiceParameter("choice", "A choice", ["red", "green"]);
  const known = [a, long, number, flag, choice];
  const query = (text: string): Query => Query.of(`http://h/kv?${text}`, known);

  it("reads bytes, texts, numbers, flags and choices", () => {
    expect(query("a=%ff+").get(a)).toEqual(Uint8Array.of(255, 32));
    expect(query("long-name=%C3%A9&long-name=").all(long)).toEqual(["é", ""]);
    expect(query("a").get(a)).toEqual(new Uint8Array(0));
    expect(query("number=10").get(number)).toBe(10);
    expect(query("flag=true").get(flag)).toBe(true);
    expect(query("flag=false").get(flag)).toBe(false);
    expect(query("choice=green").get(choice)).toBe("green");
    expect(query("").get(number)).toBeNull();
    expect(query("").has(a)).toBe(false);
  });

  it("accepts 8,192 characters and no more", () => {
    expect(query(`a=${"x".repeat(8190)}`).get(a)).toHaveLength(8190);
    expect(codeOf(() => query(`a=${"x".repeat(8191)}`))).toBe("invalid-query");
  });

  it("checks a repeated query against the parameters of each route", () => {
    expect(query("flag=true").get(flag)).toBe(true);
    expect(codeOf(() => Query.of("http://h/kv?flag=true", [a]))).toBe("invalid-query");
  });

  it("may be as long as a parameter of its route allows, and no longer", () => {
    const cursor = { ...textParameter("c", "A cursor", 20_000), queryCharacters: 10_000 };
    const ofLength = (characters: number): Query =>
      Query.of(`http://h/kv?${"c=".padEnd(characters, "x")}`, [a, cursor]);
    expect(ofLength(10_000).has(cursor)).toBe(true);
    expect(codeOf(() => ofLength(10_001))).toBe("invalid-query");
    expect(() => ofLength(10_001)).toThrow("at most 10000 characters");
  });

  it.each([
    "c=1",
    "a=1&a=1",
    "a=%zz",
    "%ff=1",
    "a=é",
    "A=1",
    `a=${"x".repeat(8192)}`,
    "long-name=abcd",
    "long-name=%ff",
  ])("refuses %j", (text) => {
    expect(codeOf(() => query(text))).toBe("invalid-query");
  });

  it.each([
    "-1",
    "1.5",
    "1e3",
    "01",
    "+1",
    " 1",
    "x",
    "",
    "9007199254740992",
    "99999999999999999999",
    "0x1",
    "0",
    "11",
  ])("refuses the number %j", (text) => {
    expect(codeOf(() => query(`number=${encodeURIComponent(text)}`))).toBe("invalid-query");
  });

  it.each(["flag=1", "flag=", "choice=blue", "choice="])("refuses %j", (text) => {
    expect(codeOf(() => query(text))).toBe("invalid-query");
  });

  it.each([
    ["Number=1", "number"],
    ["nubmer=1", "number"],
    ["long_name=x", "long-name"],
    ["flags=true", "flag"],
  ])("suggests what %s may mean", (text, meant) => {
    expect(() => query(text)).toThrow(`did you mean ${meant}?`);
  });

  it("names the parameters where none is near", () => {
    expect(() => query("timeout=1")).toThrow("this route takes a, long-name, number, flag, choice");
  });

  it("does not hand over what another route declares", () => {
    expect(() => query("a=1").get(wholeParameter("a", "Another", 0))).toThrow("declares");
  });
});
