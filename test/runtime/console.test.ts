/** How the Worker serves the web console. `test/e2e/console` tests the console itself. */
import { createExecutionContext } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { expect, it } from "vitest";
import gateway from "../../workers/gateway.ts";
import { under } from "../../workers/package.ts";

const browser = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";
const guarded = { ...env, SYNOD_OPEN: "false", SYNOD_TOKEN: "the-root-token-of-this-test" };
const policy =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

const ask = async (url: string, headers: Record<string, string> = {}, method = "GET"): Promise<Response> =>
  gateway.fetch(
    new Request(new URL(url, "https://synod.test"), { method, headers }),
    guarded,
    createExecutionContext(),
  );

const linksIn = async (page: Response): Promise<readonly string[]> =>
  (await page.text()).match(/(?<=(?:href|src)=")[^"]+/g) ?? [];

it("serves the page and its files without a token, under the strict policy, in less than 75 kB", async () => {
  const page = await ask("/", { accept: browser });
  const files = await Promise.all((await linksIn(page.clone())).map(async (link) => ask(link)));
  expect(page.headers.get("vary")).toBe("Accept");
  expect(page.headers.get("cache-control")).toBe("no-cache, no-transform");
  const types = ["text/html", "image/svg+xml", "text/css", "text/javascript"];
  let gzippedBytes = 0;
  for (const [at, response] of [page, ...files].entries()) {
    expect(response.status).toBe(200);
    expect(Object.fromEntries(response.headers)).toMatchObject({
      "content-type": expect.stringContaining(types[at] ?? "no further file") as string,
      "content-security-policy": policy,
      "x-content-type-options": "nosniff",
      "referrer-policy": "no-referrer",
      "cross-origin-opener-policy": "same-origin",
      ...(at > 0 && { "cache-control": "max-age=31536000, immutable" }),
    });
    const gzipped = new Response(response.body?.pipeThrough(new CompressionStream("gzip")));
    gzippedBytes += (await gzipped.arrayBuffer()).byteLength;
  }
  expect(gzippedBytes).toBeGreaterThan(20_000);
  expect(gzippedBytes).toBeLessThan(75_000);
});

it.each([
  "*/*",
  "application/json",
  "application/json, text/html",
  "text/html, application/json",
  "text/html;q=0",
  "text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2",
])("leaves Accept: %s to the list of routes, which needs a token", async (accept) => {
  expect((await ask("/", { accept })).status).toBe(401);
  const response = await ask("/", { accept, authorization: "Bearer the-root-token-of-this-test" });
  expect(await response.json()).toMatchObject({ name: "synod" });
  expect(response.headers.get("vary")).toBe("Accept");
});

it.each(["text/html", "Text/HTML; charset=utf-8", "text/html;q=0.9"])("serves the page for %s", async (accept) => {
  expect(await (await ask("/", { accept })).text()).toContain("<title>Synod</title>");
});

it("opens no other path and no other method", async () => {
  const [file = ""] = await linksIn(await ask("/", { accept: browser }));
  for (const path of ["/status", "/kv/a", `/kv${file}`])
    expect((await ask(path, { accept: browser })).status).toBe(401);
  expect((await ask("/", { accept: browser }, "POST")).status).toBe(401);
});

it("answers HEAD, a current tag and a file of another version", async () => {
  const head = await ask("/", { accept: browser }, "HEAD");
  expect([head.status, await head.text()]).toEqual([200, ""]);
  expect((await ask("/", { accept: browser, "if-none-match": `W/${head.headers.get("etag")}` })).status).toBe(304);
  expect((await ask("/", { accept: browser, "if-none-match": '"other.html"' })).status).toBe(200);
  const missing = await ask("/?console=0123456789abcdef.js");
  expect([missing.status, missing.headers.get("cache-control")]).toEqual([404, "no-store"]);
});

it.each(["/a/b", "/a/b/", "/a/b/ns/shop", "/a/b/ns/shop/"])("links its files correctly at %s", async (path) => {
  const get = async (url: URL): Promise<Response> => {
    const request = new Request(url, { headers: { accept: browser } });
    return (await under("/a/b", request, guarded, createExecutionContext())) ?? Response.error();
  };
  const address = new URL(path, "https://app.test");
  const links = await linksIn(await get(address));
  const files = await Promise.all(links.map(async (link) => get(new URL(link, address))));
  expect(files.map(({ headers }) => headers.get("cache-control"))).toEqual(
    Array(3).fill("max-age=31536000, immutable"),
  );
});
