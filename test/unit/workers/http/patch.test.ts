/** The three routes with the method `PATCH` follow RFC 5789. */
import { createServer } from "node:http";
import { afterAll, expect, it } from "vitest";
import { responseTo } from "../../../support/gateway/http.ts";
import { OneStore } from "../../../support/gateway/one-store.ts";
import { served } from "../../../support/served.ts";

const target = await served(createServer((_request, response) => response.end()));
afterAll(target.stop);

const [json, mergePatch] = ["application/json", "application/merge-patch+json"];
const [instance, queue] = ["/services/web/w", "/queues/mail"];

function gateway() {
  const { context } = new OneStore();
  const local = { ...context, config: { ...context.config, checkPrivate: true } };
  return async (method: string, path: string, body: unknown, type = json): Promise<Response> => {
    const init = { method, headers: { "content-type": type }, body: JSON.stringify(body) };
    return responseTo(local, new Request(`http://127.0.0.1${path}`, init));
  };
}

it.each([
  ["PATCH", instance, `${mergePatch}, ${json}`],
  ["PATCH", queue, `${mergePatch}, ${json}`],
  ["PATCH", "/limits/login", json],
  ["PUT", queue, null],
])("%s %s refuses a JSON Patch with the Accept-Patch %s", async (method, path, accepted) => {
  const { status, headers } = await gateway()(method, path, [], "application/json-patch+json");
  expect([status, headers.get("accept-patch")]).toEqual([415, accepted]);
});

it.each([
  [instance, []],
  [instance, { weights: [] }],
  [queue, []],
  [queue, { backoff: [] }],
])("PATCH %s refuses %j, which has a list in place of an object", async (path, body) => {
  const send = gateway();
  await send("PUT", instance, { address: "127.0.0.1", port: 1, ttl: 60 });
  for (const type of [json, mergePatch]) {
    const response = await send("PATCH", path, body, type);
    expect([response.status, await response.text()]).toEqual([400, expect.stringContaining("must be an object")]);
  }
});

it.each([
  [mergePatch, { delay: 7, factor: 3, max: 99 }, ["x-new", "x-old"]],
  [json, { delay: 7, factor: 2, max: 3600 }, ["x-new"]],
])("a queue's patch as %s leaves the backoff %j and the headers %j", async (type, backoff, headerNames) => {
  const send = gateway();
  const { url } = target;
  const push = { url, headers: { "x-old": "1" } };
  await send("PUT", queue, { attempts: 9, timeout: 5, backoff: { factor: 3, max: 99 }, push });
  const patch = { timeout: null, backoff: { delay: 7 }, push: { url, headers: { "x-new": "2" } } };
  const settings = (await (await send("PATCH", queue, patch, type)).json()) as { push: { headerNames: string[] } };
  expect(settings).toMatchObject({ attempts: 9, timeout: null, backoff });
  expect(settings.push.headerNames.toSorted()).toEqual(headerNames);
});

it.each(["rate", "ratePerGroup"])("a merge patch changes one field of a queue's %s", async (name) => {
  const send = gateway();
  const patch = async (type: string): Promise<unknown> =>
    (await send("PATCH", queue, { [name]: { jobs: 5 } }, type)).json();
  const lacksPer = { code: "invalid-body", detail: expect.stringMatching(new RegExp(`${name}.*per`)) as string };
  expect(await patch(mergePatch)).toMatchObject(lacksPer);

  await send("PUT", queue, { [name]: { jobs: 1, per: 60 } });
  expect(await patch(json)).toMatchObject(lacksPer);
  expect(await patch(mergePatch)).toMatchObject({ [name]: { jobs: 5, per: 60 } });
  expect(await (await send("PATCH", queue, { [name]: null }, mergePatch)).json()).toMatchObject({ [name]: null });
});

it.each([json, mergePatch])("a queue's patch as %s keeps the secret and the timeout of its pushes", async (type) => {
  const send = gateway();
  const { url } = target;
  await send("PUT", queue, { push: { url, secret: `whsec_${btoa("s".repeat(32))}`, timeout: 7 } });
  const response = await send("PATCH", queue, { push: { url, headers: { "x-new": "2" } } }, type);
  expect(await response.json()).toMatchObject({ push: { secrets: 1, timeout: 7 } });
});
