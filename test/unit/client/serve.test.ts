/** `serve` with requests that the reference library of Standard Webhooks has signed. */
import { Hono } from "hono";
import { Webhook } from "standardwebhooks";
import { afterEach, expect, it, vi } from "vitest";
import { serve, Synod, type JobHandlers, type ServeOptions } from "../../../src/client/index.ts";
import { batchOf, scripted } from "./scripted-server.ts";

const secretOf = (letter: string): string => `whsec_${btoa(letter.repeat(32))}`;
const [secret, newer] = [secretOf("a"), secretOf("b")];
const synod = new Synod("http://synod.test", { fetch: async () => expect.fail() });
const claimed = { id: "mail:2-0", token: 3, attempt: 1, data: "grüße 合意", checkpoint: null };
const job = JSON.stringify({ ...claimed, namespace: "default", lease: 30, pushTimeout: 60 });
const mail = vi.fn<(job: { readonly data: unknown }) => unknown>(({ data }) => data);
const url = "http://app.test/jobs";

afterEach(() => {
  mail.mockClear();
  vi.restoreAllMocks();
});

interface Signing {
  readonly secrets?: readonly string[];
  readonly ageSeconds?: number;
  /** What is signed. */
  readonly content?: string;
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

function signed({
  secrets = [secret],
  ageSeconds = 0,
  content = job,
  body = content,
  headers = {},
}: Signing = {}): Request {
  const at = new Date(Date.now() - ageSeconds * 1000);
  const signature = secrets.map((one) => new Webhook(one).sign("job_1", at, content)).join(" ");
  const timestamp = String(Math.floor(at.getTime() / 1000));
  const all = { "webhook-id": "job_1", "webhook-timestamp": timestamp, "webhook-signature": signature, ...headers };
  return new Request(url, { method: "POST", body, headers: all });
}

function lengthened(request: Request): Request {
  const signature = atob(request.headers.get("webhook-signature")?.slice("v1,".length) ?? "");
  request.headers.set("webhook-signature", `v1,${btoa(`${signature}x`)}`);
  return request;
}

async function answerTo(request: Request, secrets: ServeOptions["secret"] = secret): Promise<string> {
  const response = await serve({ mail }, { secret: secrets, synod })(request);
  return `${response.status} ${await response.text()}`;
}

it.each([
  ["one secret", [secret], secret],
  ["a secret without its prefix, read from a file", [secret], `${secret.slice(6)}\n`],
  ["two secrets of the handler", [secret], [newer, secret]],
  ["two secrets of the queue", [newer, secret], secret],
  ["a second secret that is unset", [secret], [undefined, "", secret]],
])("runs a job with %s", async (_, secrets, own) => {
  expect(await answerTo(signed({ secrets }), own)).toBe('200 "grüße 合意"');
});

it.each([
  ["no signature", () => new Request(url, { method: "POST", body: job }), /^401 .* not signed/],
  ["another secret", () => signed({ secrets: [newer] }), /^401 the signature is wrong/],
  ["another body", () => signed({ body: `${job} ` }), /^401 the signature is wrong/],
  ["another id", () => signed({ headers: { "webhook-id": "job_2" } }), /^401 the signature is wrong/],
  ["malformed signatures", () => signed({ headers: { "webhook-signature": "v1, v1,% v2,AA" } }), /^401 the signature/],
  ["bytes after the signature", () => lengthened(signed()), /^401 the signature is wrong/],
  ["an old timestamp", () => signed({ ageSeconds: 310 }), /^401 webhook-timestamp/],
  ["a future timestamp", () => signed({ ageSeconds: -3600 }), /^401 webhook-timestamp/],
  ["a timestamp that is no number", () => signed({ headers: { "webhook-timestamp": "x" } }), /^401 webhook-timestamp/],
  ["another method", () => new Request(url), /^405/],
])("[G11] runs no job for a request with %s", async (_, request, expected) => {
  expect(await answerTo(request())).toMatch(expected);
  expect(mail).not.toHaveBeenCalled();
});

it("stops reading an endless body", async () => {
  const body = new ReadableStream({ pull: (stream) => stream.enqueue(new Uint8Array(65_536)) });
  const init = { method: "POST", headers: signed().headers, body, duplex: "half" } as const;
  expect(await answerTo(new Request(url, init))).toMatch(/^413/);
});

it.each([
  [{ secret: undefined, synod }, /secret is missing/],
  [{ secret: ["", undefined], synod }, /secret is missing/],
  [{ secret: "whsec_", synod }, /at least 24 bytes/],
  [{ secret: [secret, "undefined"], synod }, /at least 24 bytes/],
  [{ secret, synod: "http://synod.test" }, /synod must be a client/],
  [undefined, /secret is missing/],
])("[G11] names the mistake in its options: %#", async (given, expected) => {
  const logged = vi.spyOn(console, "error").mockReturnValue();
  expect(() => serve({ mail }, given as ServeOptions)).toThrow(expected);
  const response = await serve({ mail }, () => given as ServeOptions)(signed());
  expect([response.status, await response.text()]).toEqual([401, expect.stringMatching(expected)]);
  expect([logged.mock.calls.length, mail.mock.calls.length]).toEqual([1, 0]);
});

it("names a queue without a handler", () => {
  const handlers = { mail: { concurrency: 1 } } as unknown as JobHandlers;
  expect(() => serve(handlers, { secret, synod })).toThrow("serve: the queue mail needs a function");
});

it("says that a middleware has read the body", async () => {
  vi.spyOn(console, "error").mockReturnValue();
  const request = signed();
  await request.text();
  expect(await answerTo(request)).toMatch(/^401 .* already read/);
});

it("answers the probe and runs a job in Hono, with the secret from env", async () => {
  interface Env {
    readonly SECRET: string;
  }
  const served = serve({ mail: (_job, env: Env) => env.SECRET.length }, (env) => ({ secret: env.SECRET, synod }));
  const app = new Hono<{ Bindings: Env }>().all("/jobs", async (c) => served(c.req.raw, c.env));
  expect((await app.fetch(new Request(url, { method: "OPTIONS" }), {})).status).toBe(204);
  expect(await (await app.fetch(signed(), { SECRET: secret })).json()).toBe(secret.length);
});

it.each([null, [], { id: "mail" }, { id: [":"], token: 1 }, { id: "mail:2-0" }])("%j is not a push", async (sent) => {
  expect(await answerTo(signed({ content: JSON.stringify(sent) }))).toMatch(/^400/);
});

it.each([
  [{}, 401],
  [{ "synod-strict": "true" }, 503],
])("[J75] a missing handler gets an unmarked status that costs no attempt: %j", async (headers, status) => {
  const response = await serve({}, { secret, synod })(signed({ headers }));
  expect([response.status, response.headers.has("synod-outcome")]).toEqual([status, false]);
});

it("[J75] marks the response to a snooze", async () => {
  const { client } = scripted(batchOf({ id: "mail:2-0", status: 200 }));
  const handlers: JobHandlers = { mail: (running): unknown => running.snooze(30) };
  const response = await serve(handlers, { secret, synod: client })(signed());
  expect([response.status, response.headers.get("synod-outcome")]).toEqual([202, "snoozed"]);
});
