/** The command at a wrong address, below a path, and with lost responses. */
import { createServer } from "node:http";
import { describe, expect, it, onTestFinished } from "vitest";
import { served } from "../../support/served.ts";
import { commandFixture } from "./fixture.ts";

const { start, run, client, proxy } = commandFixture();

it.each([
  ["lock a -- echo ran", 2],
  ["elect a --value b -- echo ran", 2],
  ["work a -- echo ran", 2],
  ["lease -- echo ran", 2],
  ["check --node a", 2],
  ["watch a", 2],
  ["enqueue a 1", 2],
  ["txn", 2],
  ["kv put a 1", 2],
  ["workflow list", 2],
  ["status", 2],
  ["receipts collect --from URL", 1],
])("synod %s does not take another server for Synod", async (line, code) => {
  const other = await served(createServer((_, response) => response.end('{"ok":true,"id":"7"}')));
  onTestFinished(other.stop);
  const ended = await run(line.replace("URL", other.url).split(" "), { url: other.url, input: "{}" });
  expect(ended).toEqual({ code, stdout: "", stderr: expect.stringMatching(/^synod: .*not-synod.*\n$/) as string });
});

describe("--from with a path", () => {
  async function below(): Promise<{ readonly from: string; readonly paths: () => readonly string[] }> {
    const relay = await proxy();
    relay.redirect = (path) => (path.startsWith("/synod/") ? path.slice("/synod".length) : "/elsewhere");
    return { from: `${relay.url}/synod/`, paths: () => relay.requests.map(({ path }) => path.replace(/\?.*/, "")) };
  }

  it("collects and verifies receipts", async () => {
    const { from } = await below();
    const collected = await run(["receipts", "collect", "--from", from, "--rounds", "1"]);
    const verified = await run(["receipts", "verify", "-", "--from", from], { input: collected.stdout });
    expect(verified).toMatchObject({ code: 0, stdout: expect.stringContaining("sound: 3 receipts") as string });
  });

  it("is where synod ntp reads the time", async () => {
    const { from, paths } = await below();
    const { child } = start(["ntp", "--from", from, "--listen", "127.0.0.1:0"]);
    await expect.poll(() => paths().length).toBeGreaterThan(1);
    child.kill();
    expect(paths().slice(0, 2)).toEqual(["/synod/time/regions", "/synod/time"]);
  });

  it("is where synod dns sends queries", async () => {
    const { from } = await below();
    const { child, printed } = start(["dns", "--from", from, "--listen", "127.0.0.1:0", "--namespace", "team"]);
    await expect.poll(() => printed.stderr).toContain("/synod/ns/team/dns-query");
    child.kill();
  });
});

describe("the outcome of a write", () => {
  it.each([
    ["then", 0, true],
    ["else", 1, false],
  ])("is that of the transaction if the large response of its %s is lost", async (branch, code, succeeded) => {
    const { revision } = await client().put("large", "x".repeat(20_000));
    const relay = await proxy();
    relay.faultOf = () => (relay.requests.length === 1 ? "lose" : undefined);
    const input = JSON.stringify({
      if: [{ key: "large", modified: { [succeeded ? "equal" : "less"]: revision } }],
      [branch]: [{ get: { key: "large" } }, { put: { key: branch, value: "1" } }],
    });
    const ended = await run(["txn"], { input, url: relay.url });
    const written = await client().get(branch);
    expect([ended.code, JSON.parse(ended.stdout)]).toEqual([
      code,
      { succeeded, revision: written?.revision, results: null },
    ]);
  });

  it("is not called a refusal if an earlier attempt may have been applied", async () => {
    let requests = 0;
    const problem = { code: "lease-not-found", detail: "no lease", retryable: false, outcome: "not-applied" };
    const server = await served(
      createServer((request, response) => {
        requests += 1;
        if (requests === 1) request.socket.destroy();
        else response.writeHead(404).end(JSON.stringify(problem));
      }),
    );
    onTestFinished(server.stop);
    const { code, stderr } = await run(["kv", "put", "a", "1"], { url: server.url });
    expect([code, stderr]).toEqual([3, expect.stringContaining("may have been applied")]);
  });
});
