/** All replicas stop at a committed command. The manual's page on monitoring says which URL shows that, and what to do. */
import { expect, it, onTestFinished } from "vitest";
import { steeredSynod } from "../../support/steered-synod.ts";

it("gives 503 at /health but not at /monitor, and loses no write once the code is mended", async () => {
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
  await expect.poll(async () => statusOf("/health")).toBe(503);
  await expect.poll(async () => statusOf("/monitor")).toBe(200);
  expect(await statusOf("/health")).toBe(503);
  expect(lines.join("\n")).toMatch(/replica stops.*InvariantError: the test's assertion/);

  await failAssertion(false);
  await expect.poll(async () => statusOf("/health")).toBe(200);
  await expect.poll(async () => send("/kv/before")).toEqual([200, "kept"]);
});
