/** Below a prefix of a user's Worker, the URLs in Synod's responses have that prefix. */
import { createExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import { under } from "../../../workers/package.ts";

const at = async (prefix: string, path: string, method = "GET"): Promise<Response | null> =>
  under(prefix, new Request(`http://localhost${path}`, { method }), env, createExecutionContext());

it.each([
  ["/synod", "/synod"],
  ["a/$&/", "/a/$&"],
])("the servers of the OpenAPI document are below %s", async (prefix, base) => {
  const response = await at(prefix, `${base}/openapi.json`);
  const document = await response?.json<{ readonly servers: unknown }>();
  expect(document?.servers).toMatchObject([{ url: base }, { url: `${base}/ns/{namespace}` }]);
});

it.each([
  ["GET", "/synod/v1/catalog//services?stale"],
  ["PUT", "/synod/ns/shop/v1/agent//service/register"],
])("the redirect of %s %s stays below the prefix", async (method, path) => {
  expect((await at("/synod", path, method))?.headers.get("location")).toBe(path.replace("//", "/"));
});
