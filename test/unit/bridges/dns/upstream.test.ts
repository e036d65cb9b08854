/** Which deployment the DNS bridge asks, and which answers it takes. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, describe, expect, it } from "vitest";
import { bridgeLimits } from "../../../../src/bridges/dns/limits.ts";
import { upstreamOf, type AskUpstream } from "../../../../src/bridges/dns/upstream.ts";
import { dnsCodes, dnsTypes, parseQuery, type DnsQuery } from "../../../../src/dns/message.ts";
import { codeOf, replyTo } from "./replies.ts";

const stops: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

type Deployment = (request: IncomingMessage, body: Buffer, response: ServerResponse) => void;

async function deployment(answer: Deployment): Promise<string> {
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on("data", (chunk: Buffer) => chunks.push(chunk));
    request.on("end", () => answer(request, Buffer.concat(chunks), response));
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  stops.push(async () => {
    server.closeAllConnections();
    server.close();
    await once(server, "close");
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/dns-query`;
}

const dnsMessage = { "content-type": "application/dns-message" };
const problem = { "content-type": "application/problem+json" };
const asked: DnsQuery = {
  header: { id: 5, opcode: 0, recursionDesired: true, checkingDisabled: false },
  question: { name: ["web", "service", "synod"], type: dnsTypes.A, class: 1 },
  edns: null,
};
const good: Deployment = (_, body, response) => {
  const judged = parseQuery(body);
  if (judged.type !== "query") throw new Error("not a question");
  response.writeHead(200, { ...dnsMessage, age: "2" }).end(replyTo(judged.query, 1).bytes);
};

const codeIn = (found: Awaited<ReturnType<AskUpstream>>): number | "denied" | null =>
  found === null || found === "denied" ? found : codeOf(found.bytes);

const notingFailures =
  (ask: AskUpstream, lines: string[]): AskUpstream =>
  async (query) =>
    ask(query, (url, result) => "why" in result && lines.push(`${url} ${result.why}`));

describe("upstreamOf", () => {
  it("sends the question with id 0 and the token, and reads the answer and its age", async () => {
    const seen: unknown[] = [];
    const url = await deployment((request, body, response) => {
      seen.push([
        request.method,
        request.url,
        request.headers["content-type"],
        request.headers.authorization,
        body.readUInt16BE(0),
      ]);
      good(request, body, response);
    });
    const found = await upstreamOf({ urls: [url], token: "secret" })(asked);
    expect(seen).toEqual([["POST", "/dns-query", "application/dns-message", "Bearer secret", 0]]);
    expect(found).toMatchObject({ ageSeconds: 2, layout: { question: asked.question } });
  });

  it.each([
    { headers: { "synod-region": "weur" }, isFromRegion: true },
    { headers: {}, isFromRegion: false },
  ])("[S26] an answer with the headers $headers is from a region: $isFromRegion", async ({ headers, isFromRegion }) => {
    const url = await deployment((_, __, response) =>
      response.writeHead(200, { ...dnsMessage, ...headers }).end(replyTo(asked, 1).bytes),
    );
    expect(await upstreamOf({ urls: [url], token: undefined })(asked)).toMatchObject({
      isFromRegion,
    });
  });

  it.each<[string, number, Deployment]>([
    ["a broken connection", 2, (request) => request.socket.destroy()],
    ["a 502 of the edge", 2, (_, __, response) => response.writeHead(502, { "retry-after": "60" }).end()],
    ["a 503", 1, (_, __, response) => response.writeHead(503).end()],
  ])("after %s sends %i requests to its last deployment", async (_name, count, failing) => {
    let requests = 0;
    const url = await deployment((...exchange) => ((requests += 1) === 1 ? failing : good)(...exchange));
    const found = await upstreamOf({ urls: [url], token: undefined })(asked);
    expect({ requests, code: codeIn(found) }).toEqual({ requests: count, code: count === 2 ? dnsCodes.NOERROR : null });
  });

  it.each<[string, Deployment, string]>([
    ["a problem", (_, __, response) => response.writeHead(401, problem).end("{}"), "answers 401"],
    [
      "a page",
      (_, __, response) => response.writeHead(200, { "content-type": "text/html" }).end("<p>"),
      "not a DNS message",
    ],
    [
      "another question's answer",
      (_, __, response) =>
        response
          .writeHead(200, dnsMessage)
          .end(replyTo({ ...asked, question: { ...asked.question, type: 28 } }, 1).bytes),
      "another question",
    ],
    [
      "half an answer",
      (_, __, response) => response.writeHead(200, dnsMessage).end(replyTo(asked, 1).bytes.slice(0, -1)),
      "another question",
    ],
    [
      "too much",
      (_, __, response) => response.writeHead(200, dnsMessage).end(Buffer.alloc(70_000)),
      "another question",
    ],
    [
      "a redirection",
      (_, __, response) => response.writeHead(302, { location: "http://127.0.0.1:1/" }).end(),
      "redirected to http://127.0.0.1:1/",
    ],
    ["nothing", (_, __, response) => response.destroy(), "cannot be reached"],
  ])("rejects %s, reports it once, asks the next deployment and retries the first later", async (_, bad, why) => {
    const lines: string[] = [];
    const counts = { bad: 0, good: 0 };
    const urls = [
      await deployment((...of) => {
        counts.bad += 1;
        bad(...of);
      }),
      await deployment((...of) => {
        counts.good += 1;
        good(...of);
      }),
    ];
    const ask = notingFailures(upstreamOf({ urls, token: undefined }), lines);
    for (let i = 0; i < 3; i += 1) expect(await ask(asked)).not.toBeNull();
    expect(counts).toEqual({ bad: 1, good: 3 });
    expect(lines).toEqual([expect.stringContaining(why)]);
    const alone = upstreamOf({ urls: urls.slice(0, 1), token: undefined });
    expect(await alone(asked)).toBe(why === "answers 401" ? "denied" : null);
  });

  it.each([dnsCodes.SERVFAIL, dnsCodes.NOTIMP, dnsCodes.REFUSED])(
    "asks the next when the first answers with code %i, and repeats that answer if there is no better one",
    async (code) => {
      const refusing = await deployment((_, __, response) =>
        response.writeHead(200, dnsMessage).end(replyTo(asked, 0, code).bytes),
      );
      const urls = [refusing, await deployment(good)];
      const found = await upstreamOf({ urls, token: undefined })(asked);
      expect(codeIn(found)).toBe(dnsCodes.NOERROR);
      const alone = await upstreamOf({ urls: [refusing], token: undefined })(asked);
      expect(codeIn(alone)).toBe(code);
    },
  );

  it.each([
    [401, "denied"],
    [403, "denied"],
    [410, "denied"],
    [429, dnsCodes.SERVFAIL],
    [503, dnsCodes.SERVFAIL],
  ])("[S27] the status %i beside another deployment's SERVFAIL gives %s", async (status, expected) => {
    const urls = [
      await deployment((_, __, response) =>
        response.writeHead(200, dnsMessage).end(replyTo(asked, 0, dnsCodes.SERVFAIL).bytes),
      ),
      await deployment((_, __, response) => response.writeHead(status, problem).end()),
    ];
    expect(codeIn(await upstreamOf({ urls, token: undefined })(asked))).toBe(expected);
  });

  it.each([
    [401, "the API token is missing, wrong, revoked or expired"],
    [403, "the API token does not allow"],
    [410, "the namespace was deleted"],
  ])("[G57] names the cause of the status %i", async (status, cause) => {
    const url = await deployment((_, __, response) => response.writeHead(status, problem).end());
    const lines: string[] = [];
    await notingFailures(upstreamOf({ urls: [url], token: "t" }), lines)(asked);
    expect(lines).toEqual([expect.stringContaining(`answers ${status}: ${cause}`)]);
  });

  it.each([401, 403, 410])("[S27] a firewall's page with the status %i is no refusal", async (status) => {
    const url = await deployment((_, __, response) =>
      response.writeHead(status, { "content-type": "text/html" }).end(),
    );
    expect(await upstreamOf({ urls: [url], token: undefined })(asked)).toBeNull();
  });

  it("times out on a silent deployment, sooner if there is another", async () => {
    const silent = await deployment(() => undefined);
    const started = performance.now();
    const lines: string[] = [];
    const ask = notingFailures(upstreamOf({ urls: [silent, await deployment(good)], token: undefined }), lines);
    expect(await ask(asked)).not.toBeNull();
    expect(performance.now() - started).toBeGreaterThanOrEqual(bridgeLimits.attemptMs - 1);
    expect(lines).toEqual([`${silent} does not answer in time`]);
  });
});
