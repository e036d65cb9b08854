/** Rate limits inside a Worker, where each request has a client of its own. */
import { createExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { local } from "../../../workers/package.ts";
import { freshNamespace } from "../api.ts";

it("[K12] [K14] the clients of `local` share the reserve of their namespace", async () => {
  const [first, second] = [freshNamespace(), freshNamespace()];
  const client = (path: string) =>
    new Synod(local(env, createExecutionContext()), { namespace: path.slice("/ns/".length) });
  const [name, options] = ["\ufeffapi/é 😀", { limit: 100, per: 3600 }];
  for (const path of [first, first, first, second]) await client(path).limit(name, { ...options, reserve: 10 });
  // A reserve grows with use. So three clients take more than three permits only if they know of each other's calls.
  expect((await client(first).peekLimit(name, options)).remaining).toBeLessThan(97);
  expect((await client(second).peekLimit(name, options)).remaining).toBe(99);
  for (const path of [first, second]) {
    expect((await client(path).limits().next()).value).toMatchObject({ name, ...options });
  }
});
