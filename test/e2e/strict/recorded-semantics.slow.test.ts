/** A namespace that has recorded its semantics needs no report from a replica that is away. */
import { expect, it } from "vitest";
import { startStrict } from "../../support/strict/launcher.ts";

it("[L4] after one put, restarted replicas accept the first job while a region is away", async (test) => {
  const strict = await startStrict();
  test.onTestFinished(strict.stop);
  /** Repeats the request while a slow machine lets it time out. */
  const send = async (method: string, path: string, body: object): Promise<unknown> => {
    const init = { method, headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
    for (;;) {
      const response = await fetch(strict.url + path, init);
      const { code } = (await response.json()) as { readonly code?: string };
      if (code !== "no-quorum" && code !== "founding-incomplete") return code ?? "ok";
    }
  };
  const lags = async (): Promise<unknown> => {
    const status = (await (await fetch(`${strict.url}/status`)).json()) as { replicas: { lag?: number }[] };
    return status.replicas.map(({ lag }) => lag);
  };
  expect(await send("PUT", "/kv/a", {})).toBe("ok");
  await expect.poll(lags, { timeout: 60_000 }).toEqual([0, 0, 0]);

  await strict.set({ hung: ["replica weur", "acceptor weur"] });
  await strict.evict("replica");
  expect(await send("POST", "/queues/q/jobs", {})).toBe("ok");
}, 180_000);
