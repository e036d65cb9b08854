/**
 * The routes of `/dns-query`: DNS over HTTPS (RFC 8484) by GET and POST, and DNS as JSON. Errors for which DNS has a
 * code are answered with that code and status 200, errors of the HTTP request with an HTTP status.
 */
import type { Need } from "../../../src/tokens/needs.ts";
import { limits } from "../../../src/support/limits.ts";
import { dnsCodes, emptyReply, parseQuery, type DnsReply } from "../../../src/dns/message.ts";
import { encodeReply } from "../../../src/dns/writer.ts";
import { answerDns, itemsOfQuestion } from "./answer.ts";
import { formParameter, jsonParameters, jsonReply, jsonType, questionInQuery, replySchema } from "./json.ts";
import { bytesBody, mediaTypeOf } from "../../http/bodies/bodies.ts";
import { invalidQuery, parsedParameter, textParameter } from "../../http/routing/parameters.ts";
import { needs } from "../../http/routing/permissions.ts";
import { Problem } from "../../http/responses/problems.ts";
import { route, served, type Call, type Responds, type Served } from "../../http/routing/routes.ts";
import type { RequestContext } from "../../context.ts";
import { readResponseHeaders, readCodes } from "../../replica-client/route-parts.ts";

const messageType = "application/dns-message";

const messageParameter = parsedParameter(
  textParameter("dns", "A DNS message in base64url without padding", limits.gateway.queryCharacters),
  messageIn,
);

const answer = { about: "A DNS message", type: messageType, headers: ["Synod-Stale", ...readResponseHeaders] } as const;
const problems = [...readCodes, "invalid-body", "result-too-large"] as const;

const askRoute = route(
  {
    id: "resolve",
    method: "GET",
    path: "/dns-query",
    about: "look up services with DNS over HTTPS. The response is a DNS message or JSON",
    permission: needs("query", "services:read"),
    parameters: [messageParameter, ...jsonParameters],
    responses: { 200: { ...answer, about: "A DNS message, or JSON", json: replySchema, jsonType } },
    problems,
    example: {
      after: ["registerInstance"],
      url: "/dns-query?name=web.service.synod&type=A",
      status: 200,
      response: {
        Status: 0,
        TC: false,
        RD: true,
        RA: false,
        AD: false,
        CD: false,
        Question: [{ name: "web.service.synod.", type: 1 }],
        Answer: [{ name: "web.service.synod.", type: 1, TTL: 5, data: "10.0.0.5" }],
      },
    },
  },
  undefined,
  ({ query, context }) => {
    const sent = query.get(messageParameter);
    return sent === null ? itemsOfQuestion(context, questionInQuery(query).question) : itemsOfMessage(context, sent);
  },
);

const exampleQuestion = "\x03web\x07service\x05synod\0\0\x01\0\x01";

const postRoute = route(
  {
    id: "resolveMessage",
    method: "POST",
    path: "/dns-query",
    about: "look up services with DNS over HTTPS. The request and the response are DNS messages",
    permission: needs("body", "services:read"),
    changesNothing: true,
    precheck(headers) {
      if (mediaTypeOf(headers) !== messageType)
        throw new Problem("unsupported-media-type", `send a DNS message as ${messageType}`);
    },
    body: bytesBody(limits.compat.dnsQuestionBytes, messageType),
    responses: { 200: answer },
    problems: [...problems, "unsupported-media-type"],
    example: {
      after: ["registerInstance"],
      url: "/dns-query",
      body: `\0\x01\x01\0\0\x01\0\0\0\0\0\0${exampleQuestion}`,
      status: 200,
      response: `\0\x01\x85\0\0\x01\0\x01\0\0\0\0${exampleQuestion}\xc0\x0c\0\x01\0\x01\0\0\0\x05\0\x04\x0a\0\0\x05`,
    },
  },
  undefined,
  ({ body, context }) => itemsOfMessage(context, body),
);

export const dnsRoutes: readonly Served[] = [served(askRoute, ask), served(postRoute, post)];

function itemsOfMessage(context: RequestContext, bytes: Uint8Array): readonly (readonly Need[])[] {
  const judged = parseQuery(bytes);
  return judged.type === "query" ? itemsOfQuestion(context, judged.query.question) : [];
}

async function ask(call: Call<typeof askRoute>): Responds<typeof askRoute> {
  const { query } = call;
  const sent = query.get(messageParameter);
  if (sent !== null) {
    const other = jsonParameters.find((one) => one !== formParameter && query.has(one));
    if (other !== undefined) throw invalidQuery(`dns holds the whole question: ${other.name} cannot stand beside it`);
    return message(call, sent);
  }
  const request = questionInQuery(query);
  const { reply, headers, comment } = await answerDns(call, request.question);
  const all = { ...headers, ...cacheHeaders(reply), "content-type": jsonType };
  return new Response(`${JSON.stringify(jsonReply(request, reply, comment))}\n`, { headers: all });
}

async function post(call: Call<typeof postRoute>): Responds<typeof postRoute> {
  return message(call, call.body);
}

/** @throws {Problem} when it is too long or not base64url without padding. */
function messageIn(text: string): Uint8Array {
  if (!/^[A-Za-z0-9_-]*$/.test(text) || text.length % 4 === 1) {
    throw invalidQuery("dns must be a DNS message in base64url without padding");
  }
  if (text.length > Math.ceil((limits.compat.dnsQuestionBytes * 4) / 3)) {
    throw new Problem("too-large", `a question has at most ${limits.compat.dnsQuestionBytes} bytes`);
  }
  return Uint8Array.fromBase64(text, { alphabet: "base64url" });
}

async function message(call: Call, bytes: Uint8Array): Promise<Response> {
  const judged = parseQuery(bytes);
  if (judged.type === "none")
    throw new Problem("invalid-body", "that is no DNS question: it has no header, or is an answer");
  const request = judged.type === "query" ? judged.query : judged.refusal;
  const { reply, headers } =
    judged.type === "query"
      ? await answerDns(call, judged.query.question)
      : { reply: emptyReply(judged.refusal.code), headers: {} };
  const all = { ...headers, ...cacheHeaders(reply), "content-type": messageType };
  return new Response(encodeReply(request, reply), { headers: all });
}

/** A reply may be cached for the ttl of its records, and only privately: its order depends on the client's region. */
function cacheHeaders({ code }: DnsReply): Readonly<Record<string, string>> {
  const known = code === dnsCodes.NOERROR || code === dnsCodes.NXDOMAIN;
  return { "cache-control": known ? `private, max-age=${limits.services.lookupMaxAgeSeconds}` : "no-store" };
}
