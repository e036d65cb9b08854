/** The lists that `synod` prints for operators. */
import { expect, it } from "vitest";
import { commandFixture } from "./fixture.ts";

const { run, client } = commandFixture();
const printed = async (line: string): Promise<string> => (await run(line.split(" "))).stdout;
const jsonLines = async (line: string): Promise<unknown[]> =>
  (await printed(line))
    .trim()
    .split("\n")
    .map((one): unknown => JSON.parse(one));

it("kv list prints folders between the keys, and sizes", async () => {
  for (const key of ["f/a", "f/b/1", "f/b/2", "f/c", "f/d/1"]) await client().put(key, "hello");
  expect(await printed("kv list f/ --separator / --limit 3")).toBe("f/a\nf/b/\nf/c\n");
  expect(await jsonLines("kv list f/ --separator / --limit 2 --json")).toEqual([
    { key: "f/a", value: "hello", revision: 2, version: 1 },
    { prefix: "f/b/" },
  ]);
  expect(await jsonLines("kv list f/b --keys-only --revision 3 --json")).toEqual([
    { key: "f/b/1", size: 5, revision: 3, version: 1 },
  ]);
});

it("locks list and elections list print one line for each name", async () => {
  for (const name of ["a&b", "other"]) await client().lock(name, { ttl: 300 });
  await client().stand("primary", { value: "here", ttl: 300 });
  expect(await jsonLines("locks list a&")).toMatchObject([{ name: "a&b", holder: { ttl: 300 }, waiting: 0 }]);
  expect(await jsonLines("elections list")).toMatchObject([{ name: "primary", leader: { value: "here" } }]);
});

it("services --counts and queue list --ages add their fields", async () => {
  await client().register("web", { instance: "web-1", address: "10.0.0.1", port: 80, ttl: 300 });
  await client().enqueue("mail", 1);
  expect(await jsonLines("services --counts")).toMatchObject([{ name: "web", health: { passing: 1 } }]);
  expect(await jsonLines("queue list --ages")).toMatchObject([{ oldestReadyAt: expect.any(Number) as number }]);
  expect((await run(["services", "web", "--counts"])).code).toBe(2);
});

it("kv list fails at a key with a line break, and prints all other names unchanged", async () => {
  await client().put("lines/a\nb", "1");
  for (const flags of [[], ["--keys-only"]]) {
    const { code, stdout, stderr } = await run(["kv", "list", "lines/", ...flags]);
    expect([code, stdout, stderr]).toEqual([1, "", expect.stringContaining("has a line break: add --json")]);
  }
  expect(await jsonLines("kv list lines/ --json")).toMatchObject([{ key: "lines/a\nb" }]);

  await client().put('odd/a\\n "b"\t%0A', "1");
  expect(await printed("kv list odd/")).toBe('odd/a\\n "b"\t%0A\n');
});
