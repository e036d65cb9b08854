/**
 * Runs the programs of `examples/javascript` and `examples/python` with lost answers, killed processes and broken
 * connections.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { afterAll, describe, it } from "vitest";
import { environment, useExamplePrograms } from "./support/example-programs.ts";
import { lossyProxy, type LossyProxy } from "./support/lossy-proxy.ts";

const { directory, children, namespace } = useExamplePrograms();
const proxies = new Set<LossyProxy>();

afterAll(() => {
  for (const proxy of proxies) proxy.close();
});

interface Running {
  readonly process: ChildProcess;
  readonly printed: () => string;
  readonly ended: Promise<unknown>;
}

describe.concurrent.each([
  { language: "JavaScript", command: process.execPath, ending: "mjs" },
  { language: "Python", command: "python3", ending: "py" },
])("the programs in $language", ({ command, ending }) => {
  const pollOptions = { interval: 50 };

  function run(program: string, url: string, ...words: string[]): Running {
    const child = spawn(command, [`${program}.${ending}`, ...words], { cwd: directory, env: environment(url) });
    children.add(child);
    let printed = "";
    child.stdout.on("data", (bytes: Buffer) => (printed += bytes.toString()));
    // Python writes a line to standard error in several pieces.
    const mark = (): string => (printed === "" || printed.endsWith("\n") ? "# " : "");
    child.stderr.on("data", (bytes: Buffer) => (printed += `${mark()}${bytes.toString()}`));
    return { process: child, printed: () => printed, ended: once(child, "close") };
  }

  /** A proxy to a separate store. It drops the first answer to each request with one of these methods. */
  async function losing(store: string, methods: readonly string[]): Promise<LossyProxy> {
    const received = new Set<string>();
    const proxy = await lossyProxy(namespace(`${store}-${ending}`), (method, asked) => {
      const first = !received.has(method + asked);
      received.add(method + asked);
      return first && methods.includes(method);
    });
    proxies.add(proxy);
    return proxy;
  }

  it("let one copy lead, and the next one after it died", async ({ expect }) => {
    const { url } = await losing("leader", ["POST", "PUT"]);
    const first = run("leader", url, "a");
    await expect.poll(first.printed, pollOptions).toContain("a leads");
    const second = run("leader", url, "b");
    await expect
      .poll(async () => (await fetch(`${url}/elections/reports`)).json(), pollOptions)
      .toMatchObject({ value: "a" });
    first.process.kill("SIGKILL");
    await expect.poll(second.printed, pollOptions).toContain("b leads");
  });

  it("make each report once", async ({ expect }) => {
    const { url } = await losing("nightly", ["POST", "PUT", "DELETE"]);
    const first = run("nightly", url, "2026-12-24");
    await first.ended;
    expect(first.printed()).toMatch(/^stored orders\n(#.*\n)*stored refunds$/m);
    const stored = await fetch(`${url}/kv/reports/2026-12-24/orders`);
    expect([stored.headers.get("etag"), await stored.text()]).toEqual(['"3"', "orders of 2026-12-24"]);
    const second = run("nightly", url, "2026-12-24");
    await second.ended;
    expect(second.printed()).not.toContain("stored");
  });

  it("store nothing once the lock has passed on", async ({ expect }) => {
    const store = namespace(`passed-${ending}`);
    const proxy = await lossyProxy(store, async (method) => {
      if (method === "DELETE" || (await fetch(`${store}/kv/reports/2026-12-24/orders`)).status !== 200) return false;
      const { holder } = (await (await fetch(`${store}/locks/nightly`)).json()) as { holder: { token: number } | null };
      if (holder !== null) await fetch(`${store}/locks/nightly/${holder.token}`, { method: "DELETE" });
      return false;
    });
    proxies.add(proxy);
    const job = run("nightly", proxy.url, "2026-12-24");
    await job.ended;
    expect(job.printed()).toMatch(/^stored orders\n(did not store refunds|another machine works): .*lock-lost/m);
    expect((await fetch(`${store}/kv/reports/2026-12-24/refunds`)).status).toBe(404);
  });

  it("find an instance that answers, and remove one that ends", async ({ expect }) => {
    const { url } = await losing("service", ["PUT", "DELETE"]);
    const dead = { address: "127.0.0.1", port: 1, ttl: 600 };
    const json = { "content-type": "application/json" };
    const hello = namespace(`service-${ending}/services/hello`);
    await fetch(`${hello}/dead`, { method: "PUT", headers: json, body: JSON.stringify(dead) });
    const instances = async (): Promise<unknown[]> =>
      ((await (await fetch(hello)).json()) as { instances: unknown[] }).instances;
    const service = run("service", url);
    await expect.poll(instances, pollOptions).toHaveLength(2);
    const client = run("client", url);
    await client.ended;
    expect(client.printed()).toMatch(/does not answer\n*hello from \d+$/m);
    service.process.kill("SIGTERM");
    await service.ended;
    expect(await instances()).toHaveLength(1);
  });

  it("print each configuration once, over a connection that breaks", async ({ expect }) => {
    const proxy = await losing("config", ["GET"]);
    const config = `${namespace(`config-${ending}`)}/kv/config`;
    const put = async (body: string): Promise<unknown> => fetch(config, { method: "PUT", body });
    await put("blue");
    const follower = run("config", proxy.url);
    const values = (): readonly string[] => follower.printed().match(/^(blue|green|red)$/gm) ?? [];
    await expect.poll(values, pollOptions).toEqual(["blue"]);
    await put("green");
    await expect.poll(values, pollOptions).toEqual(["blue", "green"]);
    proxy.cut();
    await put("red");
    await expect.poll(values, pollOptions).toEqual(["blue", "green", "red"]);
  });
});
