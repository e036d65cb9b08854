/** What the command does with keys, watches, leases, wait lists and services. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { AttentionJson } from "../../../src/client/json-types.ts";
import { op, Synod } from "../../../src/client/index.ts";
import { leaseOfKey } from "../../support/lease-of-key.ts";
import { commandFixture } from "./fixture.ts";

const { directory, start, run, client, url, proxy } = commandFixture();

const linesIn = (text: string): unknown[] => text.match(/.*\n/g)?.map((line) => JSON.parse(line) as unknown) ?? [];

/** @returns the exit code, and the lines of the output as JSON. */
async function json(line: string, options = {}): Promise<unknown[]> {
  const { code, stdout } = await run(line.split(" "), options);
  return [code, ...linesIn(stdout)];
}

/** Starts a command that does not end by itself. */
function follow(line: string, options = {}) {
  const { child, printed, ended } = start(line.split(" "), options);
  const stop = async (): Promise<unknown> => (child.kill(), ended);
  onTestFinished(async () => {
    await stop();
  });
  return { lines: () => linesIn(printed.stdout), ended, stop };
}

describe("synod kv", () => {
  it("adds to a counter, and exits with 1 at its bound", async () => {
    expect(await json("kv add stock")).toEqual([0, 1]);
    expect(await json("kv add stock --by -1 --min 0 --json")).toEqual([0, { key: "stock", value: 0 }]);
    expect(await json("kv add stock --by -1 --min 0")).toEqual([1]);
    expect(await json("kv add stock --by 0.5")).toEqual([2]);
  });

  it("takes the * of a prefix literally", async () => {
    const inSpace = async (line: string) => json(`${line} --namespace stars --json`);
    for (const key of ["certs/*.example", "certs/www.example"]) await inSpace(`kv put ${key} 1`);
    const found = [0, { key: "certs/*.example" }];
    expect(await inSpace("kv list certs/*")).toMatchObject(found);
    expect(await inSpace("kv history --prefix certs/*")).toMatchObject(found);
    expect(await inSpace("kv delete --prefix certs/*")).toMatchObject([0, { deleted: 1 }]);
  });

  it("prints the revision of a deletion, also if the key did not exist", async () => {
    const [, written] = await json("kv put link 1 --namespace deletions --json");
    const revision = (written as { readonly revision: number }).revision + 1;
    expect(await json("kv delete link --namespace deletions --json")).toEqual([0, { deleted: true, revision }]);
    expect(await json("kv delete link --namespace deletions --json")).toEqual([1, { deleted: false, revision }]);
  });

  it("gives a key a ttl", async () => {
    await run(["kv", "put", "brief", "1", "--ttl", "777"]);
    const [, listed] = await json("leases list");
    const { id } = listed as { readonly id: string };
    expect(await json(`leases get ${id} --keys`)).toMatchObject([0, { ttl: 777, keys: [{ key: "brief" }] }]);
  });

  it("gives a counter the ttl of its first add", async () => {
    for (const ttl of ["777", "888"]) await run(["kv", "add", "tries", "--ttl", ttl]);
    const id = await leaseOfKey(client(), "tries");
    expect(await client().leaseInfo(id)).toMatchObject({ ttl: 777 });
    await client().delete("tries");
  });

  it("deletes a prefix in parts if it is too large for one write", async () => {
    const synod = new Synod(url(), { namespace: "parts" });
    onTestFinished(async () => synod.close());
    for (let page = 0; page < 10; page += 1)
      await synod.batch(Array.from({ length: 1000 }, (_, at) => op.put(`logs/${page}/${at}`, "")));
    const longest = new Uint8Array(1024).fill(255);
    longest.set(new TextEncoder().encode("logs/"));
    await synod.batch([longest, "logs", "logs0"].map((key) => op.put(key, "")));
    const deletion = "kv delete --prefix logs/ --namespace parts";
    const refused = await run(deletion.split(" "));
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringMatching(/too-many-keys.*--in-parts/)]);
    expect(await json(`${deletion} --in-parts --json`)).toMatchObject([0, { deleted: 10_001 }]);
    expect(await json(`${deletion} --in-parts`)).toEqual([1]);
    expect(await json("kv delete logs --in-parts --namespace parts")).toEqual([2]);
    expect((await synod.list("")).entries.map(({ key }) => key)).toEqual(["logs", "logs0"]);
  });

  it("deletes the last key of a prefix in a write of its own, so that a compaction frees the others", async () => {
    await client().batch(["old/a", "old/b", "old/c"].map((key) => op.put(key, "")));
    await run("kv delete --prefix old/ --in-parts".split(" "));
    const { entries, revision } = await client().list("old/");
    const before = await client().list("old/", { revision: revision - 1 });
    expect([entries, before.entries.map(({ key }) => key)]).toEqual([[], ["old/c"]]);
  });

  it("lists page by page up to a limit, and deletes a prefix", async () => {
    await client().batch(Array.from({ length: 1000 }, (_, at) => op.put(`many/${1000 + at}`, "")));
    await client().batch(["many/x", "many/y", "manz"].map((key) => op.put(key, "")));
    const relay = await proxy();
    expect((await run(["kv", "list", "many/", "--limit", "2"], { url: relay.url })).stdout).toBe(
      "many/1000\nmany/1001\n",
    );
    expect(relay.requests.map(({ path }) => path)).toEqual([expect.stringContaining("limit=2")]);
    expect((await run(["kv", "list", "many/", "--limit", "1001"])).stdout).toMatch(/many\/1999\nmany\/x\n$/);
    expect((await run(["kv", "list", "many/"])).stdout.split("\n")).toHaveLength(1003);
    expect(await json("kv delete --prefix many/ --json")).toMatchObject([0, { deleted: 1002 }]);
    expect(await json("kv delete --prefix many/")).toEqual([1]);
    expect(await client().get("manz")).not.toBeNull();
  });

  it("reads the past until it is compacted", async () => {
    const old = new Synod(url(), { namespace: "past" });
    const { revision } = await old.put("a", "1");
    await old.put("a", "2");
    await old.delete("a");
    const past = async (line: string) => json(`${line} --namespace past`);
    expect(await past(`kv get a --revision ${revision} --json`)).toMatchObject([0, { value: "1" }]);
    expect(await past(`kv list --revision ${revision + 1} --json`)).toMatchObject([0, { value: "2" }]);
    expect(await past("kv history a")).toMatchObject([0, { value: "1" }, { value: "2" }, { type: "delete" }]);
    const time = expect.stringMatching(/^\d{4}-.+Z$/) as string;
    expect(await past("kv history a --times")).toMatchObject([0, { time }, { time }, { time }]);
    expect(await past(`kv history --prefix a --after ${revision + 1} --previous`)).toEqual([
      0,
      {
        type: "delete",
        key: "a",
        revision: revision + 2,
        previous: { key: "a", value: "2", revision: revision + 1, version: 2 },
      },
    ]);
    expect(await past(`compact ${revision + 2}`)).toEqual([0, { compactedRevision: revision + 2 }]);
    expect(await past(`kv get a --revision ${revision}`)).toEqual([1]);
  });
});

it.each([
  ["kv get a --at-least 1", "consistency=session&at-least=1"],
  ["kv list --max-age 60.5 --limit 1", "consistency=local&max-age=60500"],
  ["txn --consistency local", "/txn?consistency=local"],
  ["locks get a --consistency local", "consistency=local"],
  ["elections get a --consistency local", "consistency=local"],
  ["leases list --consistency local", "consistency=local"],
  ["services --consistency local", "consistency=local"],
  ["status --digest --checkers", "digest=true&checkers=true"],
  ["time --regions", "/time/regions"],
])("synod %s asks for %s", async (line, query) => {
  const relay = await proxy();
  const { code } = await run(line.split(" "), { url: relay.url, input: "{}" });
  expect(relay.requests[0]?.path).toContain(query);
  expect(code).toBeLessThan(2);
});

describe("synod watch", () => {
  const placeIn = (name: string): number =>
    existsSync(join(directory, name)) ? Number(readFileSync(join(directory, name), "utf8")) : 0;

  it("repeats the first change if its command has failed", async () => {
    const first = follow("watch first --state first --exec false");
    await expect.poll(() => placeIn("first")).toBeGreaterThan(0);
    await client().put("first", "1");
    expect(await first.ended).toMatchObject({ code: 1 });
    await expect.poll(follow("watch first --state first --initial --exec cat").lines).toMatchObject([{ value: "1" }]);
  });

  it("continues after a compaction if only other keys have changed", async () => {
    const quiet = new Synod(url(), { namespace: "quiet" });
    await quiet.put("other", "0");
    const line = "watch a --namespace quiet --state quiet --after 1";
    const first = follow(line);
    await expect.poll(() => placeIn("quiet")).toBeGreaterThan(0);
    await quiet.put("other", "1");
    const { revision } = await quiet.put("other", "2");
    await expect.poll(() => placeIn("quiet")).toBe(revision + 1);
    await first.stop();
    await quiet.compact(revision);
    await quiet.put("a", "1");
    await expect.poll(follow(line).lines).toMatchObject([{ key: "a" }]);
  });

  it("says when it is connected and has caught up", async () => {
    const { revision } = await client().put("status", "1");
    await client().put("status", "2");
    await client().delete("status");
    const relay = await proxy();
    const { lines } = follow(`watch status --status --after ${revision} --only delete --previous`, { url: relay.url });
    const status = (connected: boolean, caughtUp: boolean) => ({ type: "status", connected, caughtUp });
    const caughtUp = [status(true, false), { type: "delete", previous: { value: "2" } }, status(true, true)];
    await expect.poll(lines).toMatchObject(caughtUp);
    relay.faultOf = () => "refuse";
    relay.cut();
    await expect.poll(lines).toMatchObject([...caughtUp, status(false, false)]);
  });
});

describe("leases", () => {
  it("are granted, renewed and revoked", async () => {
    expect(await json("leases grant 42 --ttl 600")).toEqual([0, 42]);
    await run(["kv", "put", "leased", "1", "--lease", "42"]);
    expect(await json("leases renew 42")).toMatchObject([0, { id: "42", ttl: 600 }]);
    expect(await json("leases revoke 42")).toMatchObject([0, { deletedKeys: 1 }]);
    expect(await json("leases get 42")).toEqual([1]);
  });

  it("keep their keys while a command runs", async () => {
    const script = '$SYNOD kv put alive 1 --lease "$SYNOD_LEASE"; $SYNOD leases get "$SYNOD_LEASE" --keys; exit 4';
    const { code, stdout } = await run(["lease", "--ttl", "600", "--", "sh", "-c", script]);
    expect([code, ...linesIn(stdout)]).toMatchObject([4, { ttl: 600, keys: [{ key: "alive" }] }]);
    expect(await client().get("alive")).toBeNull();
  });
});

describe("wait lists", () => {
  it("of a lock are shown and broken", async () => {
    const { token } = await client().lock("shown", { ttl: 600 });
    const next = follow("lock shown --owner next --wait 600 --ttl 600 -- true");
    await expect.poll(async () => (await client().lockInfo("shown")).waiting).toHaveLength(1);
    const waiting = [{ owner: expect.stringContaining("next") as string }];
    expect(await json("locks get shown")).toMatchObject([0, { holder: { token }, waiting }]);
    expect(await json(`locks break shown ${token + 1000}`)).toEqual([1]);
    expect(await json("locks break shown")).toEqual([0, { name: "shown", token }]);
    expect(await next.ended).toMatchObject({ code: 0 });
    expect(await json("locks get shown")).toMatchObject([1, { holder: null }]);
  });

  it("of an election are shown and broken, and a standby whose entry was removed gives up", async () => {
    const { token } = await client().stand("led", { value: "first", ttl: 600 });
    const { lines } = follow("elections watch led");
    const standby = follow("elect led --value second --ttl 600 -- true");
    const waiting = async () => (await client().electionInfo("led")).waiting;
    await expect.poll(waiting).toHaveLength(1);
    await expect.poll(lines).toEqual([{ name: "led", leader: { token, value: "first" } }]);
    const second = { token: (await waiting())?.[0]?.token, value: "second" };
    const [owner, number] = [expect.stringMatching(/.:\d+$/) as string, expect.any(Number) as number];
    const more = { owner, since: number, remaining: number };
    expect(await json("elections get led")).toEqual([
      0,
      { name: "led", leader: { token, value: "first", ...more }, waiting: [{ ...second, ...more }] },
    ]);
    expect(await json(`elections break led ${second.token}`)).toEqual([0, { name: "led", token: second.token }]);
    expect(await json("elections break led")).toEqual([0, { name: "led", token }]);
    expect(await standby.ended).toMatchObject({ code: 125 });
    expect(await json("elections get led")).toEqual([1, { name: "led", leader: null, waiting: [] }]);
  });
});

it("prints only the sick ones of 1,900 instances, with the counts of all", async () => {
  const statuses: Readonly<Record<number, string>> = { 134: "warning", 1_734: "critical" };
  for (let first = 0; first < 1_900; first += 475) {
    const register = Array.from({ length: 475 }, (_, at) => ({
      ...{ service: "api", instance: `api-${first + at}`, address: "127.0.0.1", port: 80, ttl: 3_600 },
      checks: [{ kind: "plain", status: statuses[first + at] ?? "passing", output: "why" }],
    }));
    const headers = { "content-type": "application/json" };
    await fetch(`${url()}/ns/sick/services`, { method: "POST", headers, body: JSON.stringify({ register }) });
  }
  const options = { env: { SYNOD_NAMESPACE: "sick" } };
  await json("instance disable api api-1 upgrade", options);

  const { code, stdout, stderr } = await run(["services", "api", "--health", "critical"], options);
  const critical = [{ instance: "api-1734", checks: [{ output: "why" }] }, { instance: "api-1" }];
  expect([code, ...linesIn(stdout)]).toMatchObject([0, ...critical]);
  expect(stderr).toBe("synod: all instances of api: 1 critical, 1 warning, 1 in maintenance, 1,897 passing\n");
  expect(await json("services api --health warning", options)).toMatchObject([0, { instance: "api-134" }]);
  expect(await json("services api --health critical --tags other", options)).toEqual([1]);
  expect(await json("services api --health any", options)).toHaveLength(1 + 1_900);
  await expect.poll(follow("services api --health critical --watch", options).lines).toMatchObject([critical]);
});

it("runs the command that the overview offers for a service with Consul's names", async () => {
  const body = JSON.stringify({ Name: "billing.api", ID: "nomad/task#1", Check: { TTL: "600s" } });
  await (await fetch(`${url()}/ns/consul/v1/agent/service/register`, { method: "PUT", body })).text();
  const offered = async (): Promise<string | undefined> => {
    const { items } = (await (await fetch(`${url()}/ns/consul/attention`)).json()) as AttentionJson;
    return items.find(({ kind }) => kind === "critical-service")?.command;
  };
  await expect.poll(offered).toBeDefined();
  const options = { env: { SYNOD_NAMESPACE: "consul" } };
  const command = (await offered())?.replace("synod ", "") ?? "";
  expect(await json(command, options)).toMatchObject([0, { instance: "nomad/task#1" }]);
  expect(await json("instance disable billing.api nomad/task#1", options)).toEqual([0]);
});

it("sets single fields of an instance, and accepts the output of get for put", async () => {
  const checks = [
    { kind: "plain", id: "ready", status: "passing" },
    { kind: "command", id: "disk", args: ["true"], interval: 10 },
    { kind: "ttl", id: "beat", ttl: 600 },
    { kind: "alias", id: "other", instance: "absent" },
  ];
  const fields = { address: "127.0.0.1", port: 80, meta: { scheme: "https", old: "1" }, checks };
  await json("instance put edited e", { input: JSON.stringify(fields) });
  await json("instance disable edited e why");
  const read = async () => ({
    ...(await client().service("edited").instance("e")),
    modRevision: 0,
    index: 0,
    revision: 0,
  });
  const before = await read();

  const given = '{"meta":{"old":null},"weights":{"warning":2}}';
  await run(["instance", "set", "edited", "e", given, "--weight", "0", "--tags", "a,b", "--meta", "zone=x"]);
  const changed = { weights: { passing: 0, warning: 2 }, tags: ["a", "b"], meta: { scheme: "https", zone: "x" } };
  expect(await read()).toEqual({ ...before, ...changed });

  const { stdout } = await run(["instance", "get", "edited", "e"]);
  expect(await json("instance put edited e", { input: stdout })).toMatchObject([0, { renewed: true }]);
  expect(await json("instance set edited absent --weight 1")).toEqual([1]);
  expect((await run(["instance", "set", "edited", "e"])).stderr).toContain("set needs a field");
  const mixed = await run(["instance", "set", "edited", "e", '{"meta":"ab"}', "--meta", "x=1"]);
  expect(mixed.stderr).toContain("must be an object");
  await json("instance delete edited e");
});

it("registers, finds, changes and removes an instance", async () => {
  const checks = [{ kind: "plain", id: "c" }];
  const input = JSON.stringify({
    address: "10.0.0.5",
    port: 80,
    tags: ["a"],
    meta: { zone: "x=y" },
    region: "weur",
    checks,
  });
  const found = [0, { instance: "w" }];
  expect(await json("instance put web w", { input })).toMatchObject(found);
  expect(await json("services")).toMatchObject([0, { name: "web" }]);
  const { lines } = follow("services web --watch");
  await expect.poll(lines).toEqual([[]]);
  expect(await json("services web --health any --tags a --meta zone=x=y --regions weur")).toMatchObject(found);
  expect(await json("instance report web w c warning slow")).toEqual([0]);
  await expect.poll(lines).toMatchObject([[], [{ status: "warning", checks: [{ output: "slow" }] }]]);
  const others = ["--tags b", "--not-tags a", "--meta zone=x", "--regions enam", "--near wnam --failover enam"];
  for (const flags of others) expect(await json(`services web ${flags}`), flags).toEqual([1]);
  const { stderr } = await run(["services", "web", "--tags", "b"]);
  expect(stderr).toContain("the service web has no healthy instance that matches the option --tags");
  const warned = await run(["services", "web", "--health", "passing"]);
  expect(warned.stderr).toContain("the service web has no passing instance");
  await json("instance disable web w upgrade");
  expect(JSON.stringify(await json("instance get web w"))).toMatch(/"critical".*upgrade|upgrade.*"critical"/);
  await json("instance enable web w");
  expect(await client().service("web").instances()).toHaveLength(1);
  expect(await json("instance delete web w", { env: { SYNOD_LOCK: "gone;5" } })).toEqual([1]);
  expect(await json("instance delete web w")).toEqual([0]);
  expect(await Promise.all([json("instance delete web w"), json("instance get web w")])).toEqual([[1], [1]]);
});
