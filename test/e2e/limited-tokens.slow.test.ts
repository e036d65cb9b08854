/** Restore, import, move and the gRPC bridge with limited API tokens, against a real server. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { LeaseResponse, RangeResponse } from "../../src/bridges/etcd/messages.ts";
import { startBridge } from "../support/etcd-bridge.ts";
import { EtcdCalls } from "../support/etcd-calls.ts";
import { commandFixture } from "./command/fixture.ts";

const { run, url, directory } = commandFixture();

/** A request of root, because the server asks for no token. */
async function ask(line: string, body?: object | string): Promise<string> {
  const [method = "", path = ""] = line.split(" ");
  const sent =
    typeof body === "object" ? { body: JSON.stringify(body), headers: { "content-type": "application/json" } } : {};
  const response = await fetch(`${url()}${path}`, { method, ...(typeof body === "string" && { body }), ...sent });
  const text = await response.text();
  expect(response.status, `${line}: ${text}`).toBeLessThan(300);
  return text;
}

let tokens = 0;

/** @param rules such as `shop keys read,write a/`. @returns the secret. */
async function tokenWith(...rules: readonly string[]): Promise<string> {
  const ruleOf = ([ns, on, may = "", prefix]: readonly string[]) => ({ ns, on, may: may.split(","), prefix });
  const body = { name: `t${(tokens += 1)}`, rules: rules.map((text) => ruleOf(text.split(" "))) };
  return (JSON.parse(await ask("POST /tokens", body)) as { readonly secret: string }).secret;
}

const synod = async (line: string, secret = "", input = "") =>
  run(line.split(" "), { env: { SYNOD_TOKEN: secret }, input });

async function keysOf(namespace: string): Promise<Readonly<Record<string, string>>> {
  const { keys } = JSON.parse(await ask(`GET /ns/${namespace}/kv`)) as { keys: { key: string; value: string }[] };
  return Object.fromEntries(keys.map(({ key, value }) => [key, value]));
}

const refusal = (permission: string) => ({
  code: 2,
  stderr: expect.stringContaining(`lacks ${permission}`) as unknown,
});

describe("synod restore", () => {
  it("[Z1] needs operator:restore in its namespace, and nothing else", async () => {
    await ask("PUT /ns/kept/kv/a", "old");
    await ask("PUT /ns/kept/decisions/d", "decided");
    expect(await synod("backup one --namespace kept", await tokenWith("kept operator backup"))).toMatchObject({
      code: 0,
    });
    await ask("PUT /ns/kept/kv/a", "new");
    const others = ["keys read,write", "decisions write", "store read,write", "operator backup,regions,quota"];
    const almost = await tokenWith(...others.map((rule) => `kept ${rule}`), "elsewhere operator restore");
    expect(await synod("restore one --replace", almost)).toMatchObject(refusal("operator:restore"));
    expect(await keysOf("kept")).toEqual({ a: "new" });

    const restorer = await tokenWith("kept operator restore");
    expect(await synod("restore one --replace", restorer)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/without operator:backup.*--other-history[^]*--no-copy/) as unknown,
    });
    expect(await synod("restore one --replace --no-copy", restorer)).toMatchObject({ code: 1 });
    expect(await synod("restore one --replace --no-copy --other-history", restorer)).toMatchObject({ code: 0 });
    expect(await keysOf("kept")).toEqual({ a: "old" });
    expect(await synod("kv get a --namespace kept", restorer)).toMatchObject(refusal("keys:read"));
    expect(await synod("backup two --namespace kept", restorer)).toMatchObject(refusal("operator:backup"));
  });

  it("[Z4] with a pattern initializes no namespace, and never revives API tokens", async () => {
    await ask("PUT /ns/source/kv/a", "1");
    const revoked = await tokenWith("source keys read");
    const name = `t${tokens}`;
    expect(await synod("backup all --namespace source")).toMatchObject({ code: 0 });
    await ask(`DELETE /tokens/${name}`);
    const everywhere = await tokenWith("* operator restore");
    const unborn = await synod("restore all --from source --namespace unborn", everywhere);
    expect([unborn.code, unborn.stderr]).toEqual([2, expect.stringContaining("does not exist")]);
    const system = await synod("restore all --namespace _system --replace --other-history", everywhere);
    expect([system.code, system.stderr]).toEqual([2, expect.stringContaining("only the root token")]);
    const own = await synod("restore all --namespace source --replace --no-copy --other-history", everywhere);
    expect([own.code, own.stdout]).toEqual([0, expect.stringContaining("only the root token can restore API tokens")]);
    const used = await fetch(`${url()}/ns/source/kv/a`, { headers: { authorization: `Bearer ${revoked}` } });
    expect(used.status).toBe(401);
  });
});

describe("synod import and export", () => {
  const lines = (...records: readonly object[]): string => records.map((one) => `${JSON.stringify(one)}\n`).join("");
  const own = { key: "a/1", value: "1", consulFlags: "7" };

  it("[Z1] work with the permissions of a prefix, also for Consul's flags", async () => {
    const secret = await tokenWith("imports keys read,write a/");
    await ask("PUT /ns/imports/kv/b", "foreign");
    for (const counts of ["1 created", "1 unchanged"]) {
      expect((await synod("import --namespace imports", secret, lines(own))).stdout).toContain(counts);
    }
    expect(await synod("export a/ --namespace imports", secret)).toMatchObject({ code: 0, stdout: lines(own) });
    expect(await synod("export --namespace imports", secret)).toMatchObject({ ...refusal("keys:read"), stdout: "" });
  });

  it("[Z26] do not tell a writer whether the file has the stored value", async () => {
    await ask("PUT /ns/guesses/kv/pin", "1234");
    const secret = await tokenWith("guesses keys write");
    const guess = async (value: string) =>
      synod("import --dry-run --namespace guesses", secret, lines({ key: "pin", value }));
    const right = await guess("1234");
    expect([right, await guess("9999")]).toMatchObject([refusal("keys:read"), right]);
  });

  it("[Z27] change no foreign key, and say how far the import came", async () => {
    await ask("PUT /ns/partly/kv/b", "foreign");
    const file = lines(own, { key: "b", value: "mine" });
    const unread = await synod("import --namespace partly", await tokenWith("partly keys read,write a/"), file);
    expect([unread, unread.stderr]).toMatchObject([
      refusal("keys:read"),
      expect.stringContaining("Nothing was imported"),
    ]);
    const reader = await tokenWith("partly keys read", "partly keys write a/");
    const unwritten = await synod("import --existing overwrite --namespace partly", reader, file);
    expect([unwritten, unwritten.stderr]).toMatchObject([
      refusal("keys:write"),
      expect.stringContaining("is incomplete"),
    ]);
    expect(await keysOf("partly")).toMatchObject({ b: "foreign" });
  });
});

describe("synod move", () => {
  const needed = ["FROM store read", "FROM store write", "FROM keys read a/", "TO keys write a/", "TO locks write"];

  it.each([...needed.entries()])(
    "[Z27] without the permission %i, %s, moves nothing and freezes nothing",
    async (at, rule) => {
      const [from, to] = [`stays-${at}`, `stays-${at}-new`];
      await ask(`PUT /ns/${from}/kv/a/1`, "1");
      const rules = [...needed.filter((one) => one !== rule), "FROM keys write a/", "TO keys read a/"];
      const secret = await tokenWith(...rules.map((one) => one.replace("FROM", from).replace("TO", to)));
      const [, on, verb] = rule.split(" ");
      expect(await synod(`move a/ --to ${to} --namespace ${from}`, secret)).toMatchObject(refusal(`${on}:${verb}`));
      await ask(`PUT /ns/${from}/kv/a/2`, "2");
      expect([await keysOf(to), await ask(`GET /ns/${from}/moves`)]).toEqual([
        {},
        expect.stringContaining('"moves":[]'),
      ]);
    },
  );

  it("[Z27] --delete removes only keys that the token may write", async () => {
    for (const key of ["a/own/1", "a/foreign"]) await ask(`PUT /ns/left/kv/${key}`, "1");
    await ask("PUT /ns/left/moves?prefix=a/", { to: "other", state: "moved" });
    const secret = await tokenWith("left store read,write", "left keys read,write a/own/", "other keys read");
    expect(await synod("move a/ --delete --namespace left", secret)).toMatchObject(refusal("keys:write"));
    await ask("DELETE /ns/left/moves?prefix=a/");
    expect(Object.keys(await keysOf("left"))).toEqual(["a/foreign", "a/own/1"]);
  });

  it("--delete works after the destination has moved the keys on", async () => {
    await ask("PUT /ns/first/kv/a/1", "1");
    await ask("PUT /ns/first/moves?prefix=a/", { to: "second", state: "moved" });
    await ask("PUT /ns/second/moves?prefix=a/", { to: "third", state: "moved" });
    const secret = await tokenWith("first store read,write", "first keys read,write", "second keys read a/");
    expect(await synod("move a/ --delete --namespace first", secret)).toMatchObject({ stdout: "deleted 1 key\n" });
  });

  it("--delete keeps the old keys while it cannot read their destination", async () => {
    for (const name of ["origin", "goal"]) await ask(`PUT /ns/${name}/kv/a/1`, "1");
    await ask("PUT /ns/origin/moves?prefix=a/", { to: "goal", state: "moved" });
    const [line, own] = ["move a/ --delete --namespace origin", ["origin store read,write", "origin keys read,write"]];
    expect(await synod(line, await tokenWith(...own))).toMatchObject(refusal("keys:read"));
    expect(await synod(line, await tokenWith(...own, "goal keys read a/"))).toMatchObject({
      code: 0,
      stdout: "deleted 1 key\n",
    });
  });
});

describe("synod etcd", () => {
  const denied = "7 etcdserver: permission denied";
  const prefix = (name: string) => ({ key: btoa(`${name}/`), range_end: btoa(`${name}0`) });

  /** A bridge whose own token has the prefix `a/`, and the metadata of a client that has `b/`. */
  async function bridged(namespace: string) {
    for (const key of ["a/1", "b/1"]) await ask(`PUT /ns/${namespace}/kv/${key}`, key);
    const file = join(directory, `${namespace}.token`);
    writeFileSync(file, await tokenWith(`${namespace} keys read,write a/`));
    const bridge = await startBridge(url(), ["--namespace", namespace, "--token-file", file]);
    const client = new EtcdCalls(bridge.url);
    onTestFinished(async () => {
      client.close();
      await bridge.stop();
    });
    return { client, other: { token: await tokenWith(`${namespace} keys read,write b/`) } };
  }

  it("[Z1] gives each call the permissions of its own token, and never those of the bridge as well", async () => {
    const { client, other } = await bridged("calls");
    const key = btoa("a/1");
    const calls = {
      Range: prefix("a"),
      Put: { key, value: key, prev_kv: true },
      Txn: { compare: [{ key, target: "VALUE", value: key }], failure: [{ request_range: prefix("b") }] },
      Leader: { name: btoa("a") },
      Lock: { name: btoa("a/lock") },
      Unlock: { key },
      DeleteRange: prefix("a"),
    };
    for (const [name, request] of Object.entries(calls))
      await expect(client.call(name, request, other), name).rejects.toThrow(denied);
    for (const name of ["Compact", "Hash", "Defragment"]) await expect(client.call(name), name).rejects.toThrow(denied);
    await expect(client.call("Range", { key: btoa("\0"), range_end: btoa("\0"), count_only: true })).rejects.toThrow(
      denied,
    );
    expect(await client.open("Observe", [{ name: btoa("a") }], other).status).toBe(denied);
    expect(await client.call<RangeResponse>("Range", prefix("a"))).toMatchObject({ kvs: [{ value: key }] });
    expect(await client.call<RangeResponse>("Range", prefix("b"), other)).toMatchObject({ count: "1" });
    expect(await keysOf("calls")).toEqual({ "a/1": "a/1", "b/1": "b/1" });
  });

  it("[Z5] keeps the leases of its clients apart, also in shared keep-alives", async () => {
    const { client, other } = await bridged("leases");
    const { ID } = await client.call<LeaseResponse>("LeaseGrant", { TTL: "600" });
    const own = await client.call<LeaseResponse>("LeaseGrant", { TTL: "300" }, other);
    await client.call("Put", { key: btoa("a/leased"), lease: ID });
    expect(await client.call("LeaseLeases", {}, other)).toMatchObject({ leases: [{ ID: own.ID }] });
    expect(await client.call("LeaseTimeToLive", { ID, keys: true }, other)).toMatchObject({ TTL: "-1" });
    await expect(client.call("LeaseRevoke", { ID }, other)).rejects.toThrow("lease not found");
    await expect(client.call("Put", { key: btoa("b/2"), lease: ID }, other)).rejects.toThrow("lease not found");
    const streams = [{}, other].map((metadata) => client.open("LeaseKeepAlive", [{ ID }, { ID: own.ID }], metadata));
    const ttls = () => streams.map(({ received }) => received.map((one: LeaseResponse) => one.TTL));
    await expect.poll(ttls).toEqual([
      ["600", undefined],
      [undefined, "300"],
    ]);
    for (const { call } of streams) call.end();
    expect(await keysOf("leases")).toHaveProperty(["a/leased"]);
  });
});
