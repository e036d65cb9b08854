/** Whether a queue is strict after a request that sets its URL. The path `/serve` marks its responses. */
import { createServer } from "node:http";
import { afterAll, expect, test } from "vitest";
import { Gateway } from "../../../../support/gateway/permissions.ts";
import { served } from "../../../../support/served.ts";

const target = await served(
  createServer(({ url = "" }, response) => {
    response.writeHead(204, url.startsWith("/serve") ? { "synod-outcome": "ready" } : {}).end();
  }),
);
afterAll(async () => target.stop());

/** @param requests each a method, the path of the URL, and optionally the value of `strict`. */
async function responseAfter(requests: readonly string[]): Promise<Readonly<Record<string, unknown>>> {
  const gateway = new Gateway();
  gateway.context = { ...gateway.context, config: { ...gateway.context.config, checkPrivate: true } };
  let last = {};
  for (const [method, path, strict] of requests.map((request) => request.split(" "))) {
    const push = { url: `${target.url}${path}`, strict: strict === undefined ? undefined : strict === "true" };
    last = (await gateway.root.send(`${method} /queues/q`, { push })).json;
  }
  return last;
}

test.each([
  [["PUT /serve"], true],
  [["PATCH /serve"], true],
  [["PATCH /plain"], undefined],
  [["PATCH /serve false"], false],
  [["PATCH /serve false", "PATCH /serve"], false],
  [["PATCH /serve false", "PATCH /serve2"], false],
  [["PATCH /serve false", "PUT /serve"], undefined],
  [["PUT /serve", "PUT /serve"], true],
  [["PUT /serve", "PATCH /serve false"], false],
  [["PATCH /plain true", "PATCH /plain"], true],
  [["PATCH /plain true", "PATCH /serve"], true],
  [["PATCH /serve", "PATCH /plain true"], true],
  [["PATCH /serve", "PATCH /plain false"], false],
  [["PATCH /serve", "PUT /plain"], undefined],
])("[J75] after %j, strict is %s", async (requests, strict) => {
  const { push } = await responseAfter(requests);
  expect(push).toEqual({ url: expect.any(String) as unknown, headerNames: [], timeout: 60, strict });
});

test("[J75] a new URL that does not mark its response does not switch strict off", async () => {
  const detail: unknown = expect.stringMatching(/^push.strict: the queue is strict/);
  expect(await responseAfter(["PATCH /serve true", "PATCH /plain"])).toMatchObject({ status: 400, detail });
});
