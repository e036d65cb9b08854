/** The gateway's handler creates its router only when a request needs it. */
import { TrieRouter } from "hono/router/trie-router";
import { expect, it, onTestFinished, vi } from "vitest";
import { createHandler } from "../../../workers/app.ts";
import type { Bindings } from "../../../workers/bindings.ts";
import { OneStore } from "../../support/gateway/one-store.ts";

it("creates the router at the first request, and only once", async () => {
  const addRoute = vi.spyOn(TrieRouter.prototype, "add");
  onTestFinished(() => addRoute.mockRestore());
  const { context } = new OneStore();
  const handler = createHandler(() => context);
  expect(addRoute).not.toHaveBeenCalled();

  const ask = async (): Promise<Response> =>
    handler(new Request("http://synod.test/no-such-path"), {} as Bindings, {} as ExecutionContext);
  expect([(await ask()).status, (await ask()).status]).toEqual([404, 404]);
  expect(new Set(addRoute.mock.contexts).size).toBe(1);
});
