/** Shows that the driver of generated requests detects each kind of failure, with a server that has one fault of each kind. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { ApiDocument } from "../../scripts/api/document.ts";
import { Driver } from "./requests/driver.ts";
import { assertConfined, confined } from "./requests/loopback.ts";
import { routesOf } from "./requests/routes.ts";
import { validRequest } from "./requests/stage.ts";
import { Tally } from "./requests/tally.ts";

const json = { content: { "application/json": { schema: { type: "object", required: ["found"] } } } };
const operation = {
  parameters: [{ name: "text", in: "query", schema: { type: "string" } }],
  responses: { 200: json, 400: json, 500: json, 503: json },
};
const paths = Object.fromEntries(
  ["/sound", "/throws", "/stalls", "/misfits", "/harms"].map((path) => [path, { get: operation }]),
);
const routes = routesOf({ paths, components: { schemas: {} } } as unknown as ApiDocument);

const maxLength = 77;
let harmfulRequests = 0;

/** Each fault needs a text of exactly the largest length. */
async function responseTo({ url = "" }: IncomingMessage): Promise<readonly [status: number, body: string]> {
  const { pathname, searchParams } = new URL(url, "http://127.0.0.1");
  const { length } = searchParams.get("text") ?? "";
  const fault = length === maxLength ? pathname.split("/").at(-1) : null;
  const body = '{"found":true}';
  if (fault === "throws") return [500, body];
  if (fault === "stalls") return [503, '{"found":false,"code":"no-quorum"}'];
  if (fault === "misfits") return [200, "{}"];
  if (fault === "harms") {
    harmfulRequests += 1;
    await sleep(250);
    harmfulRequests -= 1;
    return [503, body];
  }
  if (!pathname.endsWith("/valid")) return [length > maxLength ? 400 : 200, body];
  return [harmfulRequests > 0 ? 503 : 200, body];
}

const server = createServer({ maxHeaderSize: 2 ** 20 }, (request, response) => {
  void responseTo(request).then(([status, body]) =>
    response.writeHead(status, { "content-type": "application/json" }).end(body),
  );
});
beforeAll(async () => {
  await once(server.listen(0, "127.0.0.1"), "listening");
});
afterAll(() => server.close().closeAllConnections());

async function search(path: string): Promise<{ readonly tally: Tally; readonly printed: string }> {
  const { port } = server.address() as AddressInfo;
  const root = { namespace: "a", secret: "root", port };
  const stage = {
    root,
    limited: { ...root },
    neighbours: [validRequest(root, "GET", "/valid")],
    furnish: async () => ({}),
  };
  const printed: string[] = [];
  const tally = new Tally((failure) => printed.push(failure));

  const driver = new Driver(`http://127.0.0.1:${port}`, stage, 1, tally);
  for (const route of routes.filter(({ name }) => name === `GET ${path}`)) await driver.searchLimits(route, () => true);
  return { tally, printed: printed.join("\n") };
}

describe("the driver of generated requests", () => {
  it.each([
    ["/throws", "server error"],
    ["/stalls", "server error"],
    ["/misfits", "schema"],
    ["/harms", "neighbour"],
  ])("finds the limit at which GET %s fails, and prints the request", async (path, kind) => {
    const { tally, printed } = await search(path);
    expect([...tally.failures.keys()]).toEqual([`${kind}: GET ${path}`]);
    expect(printed).toContain(`'/ns/a${path}?text=${"a".repeat(maxLength)}'`);
  });

  it("finds limits but no failure in a sound route", async () => {
    const { tally } = await search("/sound");
    expect(tally.limits).toBe(3);
    expect(tally.failures.size).toBe(0);
  });

  it("names all that an empty run has not reached", () => {
    expect(new Tally(() => undefined).gaps(["GET /kv"])).toEqual([
      "GET /kv was never called",
      "PUT /leases/{id} never succeeded",
      "PUT /locks/{name}/{token} never succeeded",
      "the limited token never got 200",
      "the limited token never got 403",
      "no limit was found",
    ]);
  });

  // These requests are only checked, and never sent.
  const check = (body: unknown) => (): void =>
    assertConfined({ method: "PUT", target: "/", headers: {}, body: JSON.stringify(body) }, 9);

  it.each([
    { register: [{ address: "a", checks: [{ host: "a", port: 1 }, { url: "http://a.invalid" }] }] },
    { push: { url: ["a"] } },
    { trust: { issuer: "a", jwksUrl: "a" } },
    { Service: { Address: 1 }, Checks: [{ HTTP: "a" }, { Definition: { TCP: "a:1" } }] },
    { notes: "http://a.invalid" },
    { port: 1 },
  ])("refuses %j until its hosts are replaced", (body) => {
    expect(check(body)).toThrow("may name a host");
    expect(check(confined(body, 9))).not.toThrow();
  });

  it("refuses a new field that may name a host", () => {
    expect(check(confined({ callbackEndpoint: "a" }, 9))).toThrow("callbackEndpoint");
  });
});
