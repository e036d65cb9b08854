/** The gateway's handler creates its router only when a request needs it. */
import { TrieRouter } from "hono/router/trie-router";
import { expect, it, onTestFinished, vi } from "vitest";
import type { RequestContext } from "../../../workers/context.ts";
import { OneStore } from "../../support/gateway/one-store.ts";

interface App {
  readonly createHandler: (
    enter: () => RequestContext,
  ) => (request: Request, env: object, execution: object) => Promise<Response>;
}

/** The path is a variable so that the compiler skips the import: the types of Node and of Workers conflict. */
const app: string = "../../../workers/gateway/app.ts";
const { createHandler } = (await import(app)) as App;

it("creates the router at the first request, and only once", async () => {
  const addRoute = vi.spyOn(TrieRouter.prototype, "add");
  onTestFinished(() => addRoute.mockRestore());
  const { context } = new OneStore();
  const handler = createHandler(() => context);
  expect(addRoute).not.toHaveBeenCalled();

  const ask = async (): Promise<Response> => handler(new Request("http://synod.test/no-such-path"), {}, {});
  expect([(await ask()).status, (await ask()).status]).toEqual([404, 404]);
  expect(new Set(addRoute.mock.contexts).size).toBe(1);
});
