/** `synod export` and `synod import` against a real server. */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { op, Synod } from "../../../src/client/index.ts";
import { limits } from "../../../src/support/limits.ts";
import { hasProgram } from "../../support/missing.ts";
import { blocksOf } from "../support/manual-page.ts";
import { commandFixture } from "./fixture.ts";

const { run, startProgram, url, proxy, directory, command } = commandFixture();

function clientIn(namespace: string): Synod {
  const synod = new Synod(url(), { namespace, timeout: 60 });
  onTestFinished(() => synod.close());
  return synod;
}
const lines = (...pairs: readonly (readonly [string, string])[]): string =>
  pairs.map(([key, value]) => `${JSON.stringify({ key, value })}\n`).join("");
const numbered = (count: number): string =>
  lines(...Array.from({ length: count }, (_, at) => [`k${String(at).padStart(4, "0")}`, `${at}`] as const));
const keyLines = (text: string): string => text.replaceAll(/,"export":"[^"]+"/g, "");
const exported = async (namespace: string): Promise<string> =>
  keyLines((await run(["export", "--namespace", namespace])).stdout);
const consul = async (namespace: string, path: string, body?: string): Promise<string> =>
  (await fetch(`${url()}/ns/${namespace}/v1/kv/${path}`, body === undefined ? {} : { method: "PUT", body })).text();

it("an export of a prefix has one revision, and comes back the same from another namespace", async () => {
  const synod = clientIn("from");
  await synod.batch([op.put("a/é", "ü"), op.put(Uint8Array.of(97, 47, 255), Uint8Array.of(255)), op.put("b", "1")]);
  for (const name of ["1", "2", "3"])
    await synod.put(`a/large${name}`, new Uint8Array(limits.requests.valueBytes).fill(1));
  await consul("from", "a/flagged?flags=18446744073709551615", "x");
  await consul("from", "a/recreated?flags=5", "x");
  await synod.delete("a/recreated");
  const { revision } = await synod.put("a/recreated", "y");
  const first = await run(["export", "a/", "--namespace", "from"]);
  expect(first).toMatchObject({ code: 0, stderr: `synod: exported 7 keys at revision ${revision}\n` });
  expect(keyLines(first.stdout)).toContain('{"key":"a/flagged","value":"x","consulFlags":"18446744073709551615"}\n');
  expect(first.stdout).toContain('{"key":"a/recreated","value":"y"}\n');

  await consul("from", "a/flagged?flags=1", "z");
  await run(["export", "--prefix", "a/", "--namespace", "from", "--revision", `${revision}`, "--output", "a.jsonl"]);
  expect(readFileSync(join(directory, "a.jsonl"), "utf8")).toBe(first.stdout);

  expect(first.stdout.split(/(?<=\n)/).map((line): unknown => JSON.parse(line))).toHaveLength(7);
  const cut = await run(["import", "--namespace", "to"], { input: first.stdout.replace(/\{.*\n$/, "") });
  expect([cut.code, cut.stderr]).toEqual([2, expect.stringMatching(/is cut off.*Nothing was imported/)]);

  const importing = ["import", "a.jsonl", "--namespace", "to"];
  expect(await run(importing)).toMatchObject({ code: 0, stdout: "7 created, 0 overwritten, 0 unchanged, 0 skipped\n" });
  expect(await exported("to")).toBe(keyLines(first.stdout));
  expect(await consul("to", "a/flagged")).toContain('"Flags":18446744073709551615');
  const before = (await clientIn("to").list("b")).revision;
  expect((await run(importing)).stdout).toBe("0 created, 0 overwritten, 7 unchanged, 0 skipped\n");
  expect((await clientIn("to").list("b")).revision).toBe(before);
});

it("an export in a repository writes its file, and nothing else", async () => {
  execFileSync("git", ["init", "--quiet", "project"], { cwd: directory });
  const project = join(directory, "project");
  const before = [
    readdirSync(project, { recursive: true }),
    readFileSync(join(project, ".git/info/exclude"), "utf8"),
  ] as const;
  expect((await run(["export", "none/", "--output", "project/keys.jsonl"])).stderr).not.toContain("git");
  expect(new Set(readdirSync(project, { recursive: true, encoding: "utf8" }))).toEqual(
    new Set([...before[0], "keys.jsonl"]),
  );
  expect(readFileSync(join(project, ".git/info/exclude"), "utf8")).toBe(before[1]);
  expect(statSync(join(project, "keys.jsonl")).mode & 0o077).toBe(0);
});

it("compares with more values than one response holds", async () => {
  const synod = clientIn("large");
  for (let at = 0; at < 10; at += 1) await synod.put(`k000${at}`, new Uint8Array(limits.requests.smallValueBytes));
  const { stdout } = await run(["import", "--namespace", "large", "--existing", "overwrite"], { input: numbered(11) });
  expect(stdout).toMatch(/^1 created, 10 overwritten/);
  expect(await exported("large")).toBe(numbered(11));
});

it("flags of more keys than one page travel", async () => {
  const records = Array.from({ length: 300 }, (_, at) => ({
    key: `f${100 + at}`,
    value: "v",
    consulFlags: `${at + 1}`,
  }));
  const input = records.map((one) => `${JSON.stringify(one)}\n`).join("");
  expect((await run(["import", "--namespace", "flags"], { input })).code).toBe(0);
  expect(await exported("flags")).toBe(input);
});

it("a dry run, a bad line and a key with another value write nothing", async () => {
  await clientIn("careful").batch([op.put("k1200", "mine"), op.put("k0001", "1")]);
  const before = await exported("careful");
  const importing = async (input: string, ...flags: readonly string[]) =>
    run(["import", "--namespace", "careful", ...flags], { input });
  const input = `${numbered(1201)}{"key":"session","value":"","lease":"7"}\n`;

  const bad = await importing(`${input}{"key":"x"}\n`, "--existing", "overwrite");
  expect(bad).toMatchObject({ code: 2, stdout: "" });
  expect(bad.stderr).toBe('synod: standard input, line 1203: the field "value" is missing. Nothing was imported\n');
  const refused = await importing(input);
  expect(refused.code).toBe(1);
  expect(refused.stderr).toMatch(/line 1201: the key "k1200" has another value: .*Nothing was imported/);
  const counts = { created: 1199, overwritten: 1, unchanged: 1, skipped: 0, leased: 1, dryRun: true };
  expect(JSON.parse((await importing(input, "--dry-run", "--existing", "overwrite", "--json")).stdout)).toEqual(counts);
  expect(await exported("careful")).toBe(before);

  expect((await importing(input, "--existing", "skip")).stdout).toBe(
    "1199 created, 0 overwritten, 1 unchanged, 1 skipped; left out 1 key with a lease (see --leased)\n",
  );
  expect((await clientIn("careful").get("k1200"))?.text()).toBe("mine");
  await importing(input, "--existing", "overwrite", "--leased");
  expect(await exported("careful")).toBe(numbered(1201) + lines(["session", ""]));
  const dry = await run(["export", "--namespace", "careful", "--dry-run", "--output", "dry"]);
  expect([dry.stdout, dry.stderr]).toEqual(["", expect.stringContaining("would export 1,202 keys")]);
  expect(existsSync(join(directory, "dry"))).toBe(false);
});

it("an import writes each key once although responses are lost", async () => {
  const between = await proxy();
  between.faultOf = () => ([2, 5].includes(between.requests.length) ? "lose" : undefined);
  const args = ["import", "--namespace", "lossy", "--existing", "overwrite"];
  expect((await run(args, { input: numbered(1100), url: between.url })).stdout).toMatch(/^1100 created, 0 over/);
  const { entries } = await clientIn("lossy").list("");
  expect(entries.map(({ version }) => version)).toEqual(Array.from({ length: 1100 }, () => 1));
});

it("a large import lists its keys once, and reads only those that exist", async () => {
  const between = await proxy();
  const args = ["import", "--namespace", "listed"];
  expect((await run(args, { input: numbered(1001), url: between.url })).stdout).toMatch(/^1001 created, 0 over/);
  // One listing, and two batches of writes.
  expect(between.requests).toHaveLength(3);

  await clientIn("listed").put("k1001", "mine");
  const refused = await run(args, { input: numbered(1100) });
  expect(refused.stderr).toMatch(/"k1001" has another value.*Nothing was imported/);
});

it("an import does not overwrite what a client writes after the comparison", async () => {
  const between = await proxy();
  const put = [command, "kv", "put", "k0001", "mine", "--url", url(), "--namespace", "raced"];
  between.faultOf = () => {
    if (between.requests.length === 2) execFileSync(process.execPath, put, { env: {} });
    return undefined;
  };
  const args = ["import", "--namespace", "raced", "--existing", "skip", "--timeout", "120"];
  const { stdout } = await run(args, { input: numbered(2), url: between.url });
  expect(stdout).toBe("1 created, 0 overwritten, 0 unchanged, 1 skipped\n");
  expect(await exported("raced")).toBe(lines(["k0000", "0"], ["k0001", "mine"]));
});

it("an import whose write is refused does not advise a mere repeat", async () => {
  const between = await proxy();
  // The first batch only reads.
  between.redirect = (path) => (between.to("/batch").length > 1 ? `${path}?unknown=1` : path);
  const { code, stderr } = await run(["import", "--namespace", "refused"], { input: numbered(2), url: between.url });
  expect(stderr).toContain("at least 0 of 2 keys are done. Remove the cause before you repeat it");
  expect(code).toBe(2);
});

it("an import that stops says how far it came, and a failed export keeps the earlier file", async () => {
  const between = await proxy();
  between.faultOf = () => (between.requests.length > 2 ? "refuse" : undefined);
  const args = ["import", "--namespace", "half", "--existing", "skip"];
  const stopped = await run([...args, "--timeout", "5"], { input: numbered(1100), url: between.url });
  expect(stopped.code).toBe(3);
  expect(stopped.stderr).toContain("The import is incomplete: at least 1000 of 1,100 keys are done. Run it again");
  expect((await run(args, { input: numbered(1100) })).stdout).toMatch(/^100 created, 0 overwritten, 1000 unchanged/);

  writeFileSync(join(directory, "kept"), "earlier");
  between.faultOf = () => undefined;
  between.redirect = (path) => path.replace(/cursor=[^&]*/, "cursor=wrong");
  expect((await run(["export", "--namespace", "half", "--output", "kept"], { url: between.url })).code).toBe(2);
  expect(readFileSync(join(directory, "kept"), "utf8")).toBe("earlier");
  expect(readdirSync(directory).filter((name) => name.endsWith(".partial"))).toEqual([]);

  const { stdout: input } = await run(["export", "--namespace", "half"], { url: between.url });
  const piped = await run(["import", "--namespace", "piped"], { input });
  expect([piped.code, piped.stderr]).toEqual([
    2,
    expect.stringMatching(/export has failed here.*Nothing was imported/),
  ]);
}, 60_000);

it("[E19] a key whose ttl was replaced after the export's revision has its present time of expiry", async () => {
  const client = clientIn("renewed");
  const { revision } = await client.put("session", "1", { ttl: 600 });
  await client.put("session", "2", { ttl: 900 });
  const { stdout } = await run(["export", "--revision", String(revision), "--namespace", "renewed"]);
  expect(JSON.parse(stdout)).toMatchObject({ value: "1", expires: (await client.get("session"))?.expires });
});

it("[E19] a key keeps its time of expiry, and an expired key is left out", async () => {
  await consul("timed", "session?flags=5", "0");
  await clientIn("timed").put("session", "1", { ttl: 2_592_000 });
  await run(["kv", "put", "session", "2", "--keep-ttl", "--namespace", "timed"]);
  const { expires = NaN } = (await clientIn("timed").get("session")) ?? {};
  const input = `${await exported("timed")}{"key":"old","value":"","lease":"7","expires":1000000000000}\n`;
  const { stdout } = await run(["import", "--namespace", "timed-copy"], { input });
  expect(stdout).toBe("1 created, 0 overwritten, 0 unchanged, 0 skipped; left out 1 expired key\n");
  const copy = await run(["kv", "list", "--json", "--namespace", "timed-copy"]);
  expect(JSON.parse(copy.stdout)).toMatchObject({ value: "2", expires });
  expect(await consul("timed-copy", "session")).toContain('"Flags":5');
});

it("[E20] a record that expires during the import takes the value that it overwrites with it", async () => {
  const [between, client] = [await proxy(), clientIn("late")];
  await client.put("session", "old");
  // On a slow machine, the record can expire before the import reads it. It then gets more time.
  for (let [lifeMs, isPlanned] = [2_000, false]; !isPlanned; lifeMs *= 2) {
    const expires = Date.now() + lifeMs;
    between.faultOf = ({ path }) => (path.endsWith("/batch") && Date.now() <= expires + 100 ? "refuse" : undefined);
    const input = JSON.stringify({ key: "session", value: "new", expires });
    const args = ["import", "--namespace", "late", "--existing", "overwrite", "--timeout", "120"];
    const { code, stdout } = await run(args, { input, url: between.url });
    expect(code).toBe(0);
    isPlanned = stdout.includes("1 overwritten");
  }
  expect(await client.get("session")).toBeNull();
});

it("[E20] kv put and kv add take an instant, and name what is wrong with one", async () => {
  const kv = async (...words: string[]) => run(["kv", ...words, "--namespace", "instants"]);
  await kv("put", "a", "1", "--expires", "2100-01-31T10:00:00.123+01:00");
  await kv("add", "b", "--expires", "4102444800001");
  const { entries } = await clientIn("instants").list("");
  expect(entries.map(({ expires }) => expires)).toEqual([Date.parse("2100-01-31T09:00:00.123Z"), 4_102_444_800_001]);

  const mistakes = {
    "4102444800": "looks like seconds",
    "2100-01-31T10:00": "with a zone",
    "2100-02-30T10:00Z": "with a zone",
    "2020-01-01T00:00Z": "has passed",
  };
  for (const [time, cause] of Object.entries(mistakes))
    expect((await kv("put", "c", "1", "--expires", time)).stderr).toContain(cause);
});

it("[E19] with --leased, each key keeps its own time of expiry, and only a key without one is permanent", async () => {
  const expiries = [Date.now() + 86_400_000, undefined, Date.now() + 2 * 86_400_000];
  const lines = expiries.map((expires, at) =>
    JSON.stringify({ key: `k${at}`, value: "", lease: `${at + 7}`, expires }),
  );
  await run(["import", "--leased", "--namespace", "leased"], { input: lines.join("\n") });
  const { entries } = await clientIn("leased").list("");
  expect(entries.map(({ expires }) => expires)).toEqual(expiries);
});

it.runIf(hasProgram("jq"))("the manual's filter imports a file of Workers KV with its times of expiry", async () => {
  const inAnHour = Math.floor(Date.now() / 1000) + 3_600;
  const records = [
    { key: "plain", value: "é", metadata: { a: 1 } },
    { key: "encoded", value: "aGk=", base64: true },
    { key: "relative", value: "", expiration_ttl: 600 },
    { key: "absolute", value: "", expiration: inAnHour },
  ];
  writeFileSync(join(directory, "kv.json"), JSON.stringify(records));
  const pipeline = blocksOf("docs/operating/namespaces.md").find(({ text }) => text.includes("kv.json"))?.text;
  const script = `synod() { $SYNOD "$@" --namespace workers-kv; }\n${pipeline}`;
  expect(await startProgram(["sh", "-c", script]).ended).toMatchObject({ code: 0 });

  const imported = (await exported("workers-kv")).trim().split("\n");
  const minutesLeft = (expires?: number) => expires && Math.round((expires - Date.now()) / 600_000) * 10;
  const found = imported
    .map((line) => JSON.parse(line) as { key: string; value: string; expires?: number })
    .map(({ key, value, expires }) => [key, value, minutesLeft(expires)]);
  expect(found).toEqual([
    ["absolute", "", 60],
    ["encoded", "hi", undefined],
    ["plain", "é", undefined],
    ["relative", "", 10],
  ]);
});
