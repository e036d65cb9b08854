/** `synod move` against a real server, with writers, lost responses, and movers that are killed or paused. */
import { expect, it, onTestFinished, vi } from "vitest";
import { op, Synod, SynodError } from "../../../src/client/index.ts";
import type { Passed } from "../../support/processes/faulty-proxy.ts";
import { commandFixture } from "./fixture.ts";

const { run, start, url, proxy } = commandFixture();
const patience = { timeout: 60_000, interval: 20 };

/** A source with `count` keys below `a/`, and an empty destination. */
async function namespaces(name: string, count = 3) {
  const [from, to] = [name, `${name}-new`].map((namespace) => new Synod(url(), { namespace, timeout: 60 })) as [
    Synod,
    Synod,
  ];
  onTestFinished(() => [from, to].forEach((one) => one.close()));
  await from.batch([op.put("b", "stays"), ...Array.from({ length: count }, (_, at) => op.put(`a/${at}`, "old"))]);
  const args = (...flags: readonly string[]): readonly string[] => ["move", ...flags, "--namespace", name];
  const states = async (): Promise<readonly string[]> =>
    (await run(args("--list"))).stdout.match(/(?<="state":")\w+/g) ?? [];
  return { from, to, args, states, moving: args("a/", "--to", `${name}-new`) };
}
const pairs = async (synod: Synod, prefix = "") =>
  (await synod.list(prefix)).entries.map((one) => [one.key, one.text()]);
/** The requests that change the record of the move: copying, frozen, moved. */
const isChange = ({ method, path }: Passed): boolean => method === "PUT" && path.includes("/moves");

it("no acknowledged write is lost while clients write and switch", async () => {
  const { from, to, args, states, moving } = await namespaces("busy", 900);
  const expected = new Map<string, string | null>();
  const write = async (synod: Synod, key: string, value: string | null): Promise<unknown> =>
    value === null ? synod.delete(key) : synod.put(key, value);
  const writer = async (number: number): Promise<void> => {
    for (let [turn, afterwards] = [0, 0]; afterwards < 3; turn += 1) {
      const [key, value] = [`a/${(turn % 200) * 4 + number}`, turn % 3 === 2 ? null : `new ${turn}`];
      await write(from, key, value).catch(async (error: unknown) => {
        if (!SynodError.is(error, "prefix-moved")) throw error;
        afterwards += 1;
        await write(to, key, value);
      });
      expected.set(key, value);
    }
  };
  const between = await proxy();
  // Every response to a change of the record is lost once.
  between.faultOf = (one) => (isChange(one) && between.requests.filter(isChange).length % 2 === 1 ? "lose" : undefined);
  const [moved] = await Promise.all([run(moving, { url: between.url }), ...[0, 1, 2, 3].map(writer)]);
  expect(moved.stdout).toMatch(
    /^moved \d+ keys and [1-9][\d,]* later changes? to busy-new; writes waited for \d+ ms\n$/,
  );
  const all = Array.from({ length: 900 }, (_, at) => `a/${at}`).toSorted();
  const wanted = all
    .map((key) => [key, expected.has(key) ? expected.get(key) : "old"])
    .filter(([, value]) => value !== null);
  expect(await pairs(to)).toEqual(wanted);

  expect(await run([...moving, "--overwrite"])).toMatchObject({
    code: 0,
    stdout: "the prefix has already moved to busy-new\n",
  });
  expect((await run(args("a/", "--to", "third"))).stderr).toContain("has a move to busy-new");
  expect((await run(args("a/", "--delete"))).stdout).toMatch(/^deleted \d+ keys\n$/);
  expect([await pairs(from), await pairs(to), await states()]).toEqual([[["b", "stays"]], wanted, ["moved"]]);
});

it("a write just before the freeze arrives, with its lease and its flags", async () => {
  const { from, to, moving } = await namespaces("last");
  const { id } = await from.grantLease({ ttl: 600 });
  await from.put("a/0", "was leased", { lease: id });
  const between = await proxy();
  let holds = true;
  between.faultOf = (one) =>
    holds && isChange(one) && between.requests.filter(isChange).length > 1 ? "refuse" : undefined;
  const mover = start([...moving, "--timeout", "60"], { url: between.url });
  await vi.waitUntil(() => between.requests.filter(isChange).length > 1, patience);
  await from.batch([op.put("a/0", "free"), op.delete("a/1"), op.put("a/3", "leased", { lease: id })]);
  await fetch(`${url()}/ns/last/v1/kv/a/2?flags=42`, { method: "PUT", body: "flagged" });
  await from.put("b", "outside");
  holds = false;
  expect((await mover.ended).code).toBe(0);
  expect(await pairs(to)).toEqual([
    ["a/0", "free"],
    ["a/2", "flagged"],
    ["a/3", "leased"],
  ]);
  expect(await to.leaseInfo(id, { keys: true })).toMatchObject({ ttl: 600, keys: [{ key: "a/3" }] });
  expect(await (await fetch(`${url()}/ns/last-new/v1/kv/a/2`)).text()).toContain('"Flags":42');
});

it("a limited API token moves its own leases, and drops no key that has a foreign one", async () => {
  const { from, to, states, moving } = await namespaces("limited");
  const rules = [
    { ns: "limited", on: "store", may: ["read", "write"] },
    ...["limited", "limited-new"].map((ns) => ({ ns, on: "keys", prefix: "a/", may: ["read", "write"] })),
    { ns: "limited-new", on: "locks", name: "synod-move", may: ["write"] },
  ];
  const [headers, body] = [{ "content-type": "application/json" }, JSON.stringify({ name: "mover", rules })];
  const created = await fetch(`${url()}/tokens`, { method: "POST", headers, body });
  const { secret } = (await created.json()) as { readonly secret: string };
  const limited = new Synod(url(), { namespace: "limited", token: secret, timeout: 60 });
  onTestFinished(() => limited.close());
  const own = await limited.grantLease({ id: "7", ttl: 600 });
  await limited.put("a/0", "own", { lease: "7" });
  const env = { SYNOD_TOKEN: secret };
  for (const id of ["7", "8"]) {
    await from.put("a/1", "foreign", { lease: (await from.grantLease({ id, ttl: 600 })).id });
    const refused = await run([...moving, "--overwrite"], { env });
    expect([refused.code, await states()]).toEqual([1, []]);
    expect(refused.stderr).toContain('the key "a/1" has a lease that this API token does not own');
    await from.revokeLease(id);
  }
  expect(await run([...moving, "--overwrite"], { env })).toMatchObject({ code: 0 });
  expect(await to.leaseInfo(own.id, { keys: true })).toMatchObject({ keys: [{ key: "a/0" }] });
  // Exit code 1 would read as "the key does not exist".
  const forbidden = await run(["kv", "get", "b", "--namespace", "limited"], { env });
  expect(forbidden).toMatchObject({ code: 2, stdout: "" });
  expect(forbidden.stderr).toContain('this API token lacks keys:read on "b"');
});

it("a mover that was paused cannot switch after its move was cancelled", async () => {
  const { from, args, states, moving } = await namespaces("paused");
  const between = await proxy();
  let holds = true;
  between.faultOf = (one) =>
    holds && isChange(one) && between.requests.filter(isChange).length > 2 ? "refuse" : undefined;
  const mover = start([...moving, "--timeout", "60"], { url: between.url });
  await vi.waitUntil(() => between.requests.filter(isChange).length > 2, patience);
  expect(await states()).toEqual(["frozen"]);
  expect((await run(args("a/", "--delete"))).code).toBe(1);
  expect((await run(args("a/", "--cancel"))).code).toBe(0);
  await from.put("a/0", "after the cancellation");
  holds = false;
  expect(await mover.ended).toMatchObject({ code: 1, stdout: "" });
  expect(await states()).toEqual([]);
});

it("an interrupted move lifts its freeze, and the next one replaces the copy only if told so", async () => {
  const { from, to, states, moving } = await namespaces("again");
  await to.put("other", "stays");
  const between = await proxy();
  between.faultOf = ({ path }) =>
    path.includes("/watch") && between.requests.filter(isChange).length > 1 ? "hang" : undefined;
  const mover = start(moving, { url: between.url });
  await vi.waitUntil(async () => (await states()).includes("frozen"), patience);
  mover.child.kill("SIGINT");
  expect((await mover.ended).stderr).toContain("the prefix has not moved. It accepts writes as before");
  await from.delete("a/0");
  expect(await run(moving)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("--overwrite deletes them") as string,
  });
  expect(await states()).toEqual([]);
  expect((await run([...moving, "--overwrite"])).code).toBe(0);
  expect(await pairs(to)).toEqual([
    ["a/1", "old"],
    ["a/2", "old"],
    ["other", "stays"],
  ]);
});

it("refuses wrong uses before it changes anything", async () => {
  const { from, args, states } = await namespaces("wrong");
  const uses = [
    ["a/"],
    ["", "--to", "x"],
    ["--cancel"],
    ["a/", "--list"],
    ["a/", "--to", "x", "--delete"],
    ["a/", "--cancel", "--overwrite"],
    ["a/", "--to", "wrong", "--overwrite"],
  ];
  for (const use of uses) expect((await run(args(...use))).code, use.join(" ")).toBe(2);
  expect([(await pairs(from)).length, await states()]).toEqual([4, []]);
});

it("[E19] a key with a ttl keeps its instant of expiry", async () => {
  const { from, to, moving } = await namespaces("expiring", 1);
  await from.put("a/0", "code", { ttl: 3600 });
  const { expires = NaN } = (await from.get("a/0")) ?? {};
  expect(await run(moving)).toMatchObject({ code: 0 });
  expect((await to.get("a/0"))?.expires).toBe(expires);
});
