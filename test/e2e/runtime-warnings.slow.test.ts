/** The check of workerd's warnings sees each form of them, also below another process. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, expect, it } from "vitest";

const root = resolve(import.meta.dirname, "../..");
const directory = mkdtempSync(join(tmpdir(), "synod-warned-"));
afterAll(() => rmSync(directory, { recursive: true }));

const worker = (body: string): string => `export * from ${JSON.stringify(join(root, "workers/gateway.ts"))};
import synod from ${JSON.stringify(join(root, "workers/gateway.ts"))};
import { Store } from ${JSON.stringify(join(root, "src/store/store.ts"))};
let wake;
export default { async fetch(request, env, ctx) { ${body}; return new Response(); } };`;

/** Runs a script whose child starts a server, and discards the server's log. */
async function run(name: string, body: string): Promise<{ readonly failed: boolean; readonly stderr: string }> {
  const [entry, child] = [join(directory, `${name}.js`), join(directory, `${name}.mjs`)];
  writeFileSync(entry, worker(body));
  writeFileSync(
    child,
    `import { startSingle } from ${JSON.stringify(join(root, "src/launcher/single.ts"))};
    const server = await startSingle({ ...${JSON.stringify({ entry, port: 0, dataDir: join(directory, name) })}, log() {} });
    await fetch(server.url);
    await fetch(server.url);
    await server.stop();`,
  );
  const script = `import "./test/support/runtime-warnings/fail-process.ts";
    (await import("node:child_process")).execFileSync(process.execPath, [${JSON.stringify(child)}]);`;
  // The script's own message goes through a file, because this test would take it for a warning.
  const command = `"$0" --input-type=module --eval "$1" 2> "$2"; code=$?; tr : ' ' < "$2" >&2; exit $code`;
  return new Promise((done) => {
    execFile(
      "sh",
      ["-c", command, process.execPath, script, join(directory, `${name}.log`)],
      { cwd: root },
      (error, _, stderr) => done({ failed: error !== null, stderr }),
    );
  });
}

it("passes a Worker that only logs", async () => {
  expect(await run("quiet", `console.error(JSON.stringify({ message: "a call has failed" }))`)).toEqual({
    failed: false,
    stderr: "",
  });
});

it("fails for a warning about the Worker's code", async () => {
  const { failed, stderr } = await run(
    "code",
    "wake?.(); void new Promise((resolve) => (wake = resolve)).then(() => {}); await scheduler.wait(10)",
  );
  expect([failed, stderr]).toEqual([true, expect.stringContaining("from a different request context")]);
});

it("fails for a line of workerd's own log", async () => {
  const { failed, stderr } = await run("own", `console.log("workerd/io/io-context.c++:1: warning: something new")`);
  expect([failed, stderr]).toEqual([true, expect.stringContaining("something new")]);
});

it("fails for a replica that restarts itself", async () => {
  const { failed, stderr } = await run(
    "restart",
    `const { apply } = Store.prototype;
    Store.prototype.apply = () => { Store.prototype.apply = apply; throw new Error("a broken invariant"); };
    await synod.fetch(new Request("http://synod/kv/a", { method: "PUT", body: "1" }), env, ctx)`,
  );
  expect([failed, stderr]).toEqual([true, expect.stringMatching(/replica stops.*a broken invariant/)]);
});
