/** Input that other programs write: long numbers, log lines, UTF-16 and empty files. */
import { expect, it } from "vitest";
import { commandFixture } from "./fixture.ts";

const { run, start } = commandFixture();

it("long numbers keep their digits from enqueue through a program to its result", async () => {
  const data = '{"id":1970670598291980288,"at":1798347265.123456789}';
  const id = (await run(["enqueue", "digits", data])).stdout.trim();
  const worker = start(["work", "digits", "--", "cat"]);
  const { code, stdout } = await run(["job", "wait", id]);
  worker.child.kill("SIGTERM");
  expect([code, stdout]).toEqual([0, expect.stringContaining(`"result":${data}`)]);
});

it("JSON Lines are refused as the data of one job", async () => {
  const { code, stdout, stderr } = await run(["enqueue", "lines"], { input: '{"a":1}\n{"a":2}\n' });
  expect([code, stdout, stderr]).toEqual([2, "", expect.stringContaining("the data is not JSON")]);
});

it("the empty output of a failed command is no data, and no value", async () => {
  await run(["workflow", "put", "w"], { input: '{"steps":{"a":{"sleep":1}}}' });
  await run(["kv", "put", "config", "good"]);
  for (const args of [
    ["enqueue", "empty"],
    ["enqueue", "empty", " \n"],
    ["run", "start", "w", ""],
    ["kv", "put", "config"],
  ])
    expect(await run(args, { input: "" }), args.join(" ")).toMatchObject({
      code: 2,
      stdout: "",
      stderr: expect.stringContaining("is empty") as unknown,
    });
  expect((await run(["kv", "get", "config"])).stdout.trim()).toBe("good");

  for (const args of [
    ["enqueue", "empty", "null"],
    ["run", "start", "w"],
    ["kv", "put", "config", ""],
  ])
    expect((await run(args, { input: "" })).code, args.join(" ")).toBe(0);
});

it("a workflow is read from UTF-8 with a mark and CRLF, and UTF-16 is refused with its cause", async () => {
  const text = '\uFEFF{"steps":{"a":{"sleep":1}}}\r\n';
  expect(await run(["workflow", "put", "marked"], { input: text })).toMatchObject({ code: 0, stderr: "" });
  const { code, stderr } = await run(["workflow", "put", "wide"], { input: Buffer.from(text, "utf16le") });
  expect([code, stderr]).toEqual([2, expect.stringContaining("standard input is not UTF-8")]);
});

it("an import refuses no bytes and a cut export, and accepts a complete export without keys", async () => {
  const cut = '{"header":{},"kvs":[{"key":"Y3V0","value":""}],"more":true}';
  for (const [input, cause] of [
    ["", "the input is empty"],
    [cut, "export it without --limit"],
  ] as const) {
    expect(await run(["import"], { input })).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(cause) as string,
    });
  }
  const { stdout: ofSynod } = await run(["export", "cut"]);
  expect(ofSynod).toBe("\n");
  for (const input of [ofSynod, "[]"]) expect(await run(["import"], { input })).toMatchObject({ code: 0, stderr: "" });
});
