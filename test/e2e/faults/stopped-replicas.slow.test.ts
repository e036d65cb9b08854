/** All replicas stop at a committed command. Every object still answers, so only a read shows the outage. */
import { expect, it, onTestFinished } from "vitest";
import { steeredSynod } from "../../support/steered-synod.ts";
import { useDoctor } from "../doctor/run.ts";

const doctor = useDoctor();

it("[G58] all signals report stopped replicas, and no write is lost once the code is mended", async () => {
  const lines: string[] = [];
  const { url, failAssertion, stop } = await steeredSynod((line) => lines.push(line));
  onTestFinished(stop);
  const send = async (path: string, init?: RequestInit): Promise<readonly [number, string]> => {
    const response = await fetch(url + path, init);
    return [response.status, await response.text()];
  };
  const statusOf = async (path: string, init?: RequestInit): Promise<number> => (await send(path, init))[0];
  await expect.poll(async () => statusOf("/kv/before", { method: "PUT", body: "kept" })).toBeLessThan(300);
  await expect.poll(async () => statusOf("/health")).toBe(200);

  await failAssertion(true);
  expect(await statusOf("/kv/fatal", { method: "PUT", body: "" })).toBeGreaterThanOrEqual(500);
  const signals = async () =>
    Promise.all(["/monitor", "/metrics", "/attention", "/status"].map(async (path) => send(path)));
  // A replica that has just stopped may also miss a request for its status, which gives another reason.
  await expect.poll(signals).toEqual([
    [503, expect.stringMatching(/reads and writes fail.*replica stops.*do not recover/)],
    [200, expect.stringContaining('synod_needs_operator{namespace="default"} 1')],
    [200, expect.stringContaining('"severity":"critical","stopsWrites":true,"warningKind":"stalled"')],
    [200, expect.stringContaining('"kind":"stalled"')],
  ]);
  // The doctor's own namespace works.
  const { findings } = await doctor.report(["--url", url]);
  expect(findings["namespaces"]?.result).toBe("failed");
  expect(findings["namespaces"]?.detail).toMatch(/in default: (reads and writes fail|no replica serves)/);
  expect(lines.join("\n")).toMatch(/replica stops.*InvariantError: the test's assertion/);

  await failAssertion(false);
  await expect.poll(async () => statusOf("/health")).toBe(200);
  await expect.poll(async () => send("/kv/before")).toEqual([200, "kept"]);
  await expect.poll(async () => statusOf("/monitor")).toBe(200);
});
