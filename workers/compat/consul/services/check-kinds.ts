/** Reads the fields of a check that depend on its kind, in Consul's form. Pure. */
import { limits } from "../../../../src/support/limits.ts";
import { nodeName } from "../../../../src/services/keys.ts";
import type { NodeName } from "../../../../src/services/model.ts";
import { millisecondsOf } from "../durations.ts";
import { ConsulError } from "../errors.ts";
import type { Fields } from "../json.ts";

const bad = (text: string): ConsulError => new ConsulError(400, text);

const unsupportedKinds = ["Script", "DockerContainerID", "UDP", "OSService", "H2PING"] as const;

/** Consul ignores these fields in checks that do not use them. Some clients send them for all kinds of check. */
const ofSomeKinds = [
  "Method",
  "Header",
  "Body",
  "DisableRedirects",
  "TLSSkipVerify",
  "GRPCUseTLS",
  "H2PingUseTLS",
  "TCPUseTLS",
  "Shell",
  "Timeout",
  "SuccessBeforePassing",
  "FailuresBeforeWarning",
  "FailuresBeforeCritical",
] as const;

/**
 * Reads the fields of a check's kind. It then refuses all unread fields, so the caller must read the others first.
 * @param node the default target of an alias.
 * @throws {ConsulError} 400 for the first error.
 */
export function kindOf(from: Fields, node: NodeName): object {
  from.ignore(...ofSomeKinds);
  const [ttl, interval] = [from.duration("TTL") ?? 0n, from.duration("Interval") ?? 0n];
  const [aliasNode, aliasService] = [from.text("AliasNode") ?? "", from.text("AliasService") ?? ""];
  const isAlias = aliasNode !== "" || aliasService !== "";
  const target = targetOf(from);
  // Unknown fields are refused first, because the rules below would report a misspelt field as a missing one.
  from.end();
  const isActive = target !== null;
  if (interval > 0n && ttl > 0n) throw bad("Invalid check: Interval and TTL cannot both be specified");
  if (isActive && interval <= 0n) throw bad("Invalid check: Interval must be > 0 for Script, HTTP, or TCP checks");
  if (isAlias && (isActive || interval > 0n)) throw bad("Invalid check: Interval cannot be set for Alias checks");
  if (isAlias && ttl !== 0n) throw bad("Invalid check: TTL must be not be set for Alias checks");
  if (!isAlias && !isActive && ttl <= 0n) throw bad("Invalid check: TTL must be > 0 for TTL checks");
  if (isActive) return { ...target, ...activeOf(from, interval) };
  if (!isAlias) return { kind: "ttl", ttlMs: Math.max(1000, millisecondsOf(ttl)) };
  const alias = aliasNode === "" ? node : nodeName(aliasNode);
  if (alias === null) throw bad(`Invalid AliasNode ${JSON.stringify(aliasNode.slice(0, 80))}`);
  return { kind: "alias", node: alias, instance: aliasService === "" ? null : aliasService };
}

/** What the check runs. Null for TTL and alias checks. */
function targetOf(from: Fields): object | null {
  for (const name of unsupportedKinds) {
    if ((from.text(name) ?? "") === "") continue;
    throw bad(`Invalid check: Synod runs no checks of the kind ${name}: use TTL, HTTP, TCP, GRPC, Args or an alias`);
  }
  const [http = "", tcp = "", grpc = ""] = ["HTTP", "TCP", "GRPC"].map((name) => from.text(name));
  const args = ["Args", "ScriptArgs"].map((name) => from.texts(name) ?? []).find((one) => one.length > 0) ?? [];
  const given = Object.entries({ HTTP: http, TCP: tcp, GRPC: grpc, Args: args }).filter(([, one]) => one.length > 0);
  const [first, other] = given.map(([name]) => name);
  if (other !== undefined) throw bad(`Invalid check: ${first} and ${other} cannot both be specified`);
  if (http !== "") return { kind: "http", ...httpOf(from, http) };
  if (grpc !== "") return { kind: "grpc", ...grpcOf(from, grpc) };
  if (tcp === "") return args.length > 0 ? { kind: "command", args } : null;
  if (from.flag("TCPUseTLS") === true) throw bad("Invalid check: TCPUseTLS is not supported");
  return { kind: "tcp", ...addressOf("TCP", tcp) };
}

const second = 1_000_000_000n;
/** Consul's default timeout for checks. */
const defaultTimeout = 10n * second;

function activeOf(from: Fields, requested: bigint) {
  // An interval below one second is raised to one second. Consul does the same, and logs a warning.
  const interval = requested < second ? second : requested;
  const timeout = from.duration("Timeout") ?? 0n;
  if (timeout < 0n) throw bad("Invalid check: Timeout must not be negative");
  const within = timeout === 0n ? defaultTimeout : timeout;
  const critical = from.whole("FailuresBeforeCritical") ?? 0;
  const warning = from.whole("FailuresBeforeWarning") ?? critical;
  if (warning !== critical && warning !== 0) {
    throw bad("Invalid check: FailuresBeforeWarning other than FailuresBeforeCritical is not supported");
  }
  return {
    intervalMs: Math.max(1000, millisecondsOf(requested)),
    timeoutMs: Math.min(millisecondsOf(within < interval ? within : interval), limits.services.checkTimeoutMs),
    successBeforePassing: from.whole("SuccessBeforePassing") ?? 0,
    failuresBeforeCritical: critical,
  };
}

/** The URL as Go's client sends it: encoded, without a fragment, and with user and password in a header. */
function requestTo(sent: string): { readonly url: string; readonly authorization?: string } {
  const text = sent.replace(/^(https?:\/\/):/i, "$1localhost:");
  if (!/[@#]|[^!-~]/.test(text) || !URL.canParse(text)) return { url: text };
  const url = new URL(text);
  const login = `${url.username}:${url.password}`;
  [url.username, url.password, url.hash] = ["", "", ""];
  if (login === ":") return { url: url.href };
  const bytes = login.replaceAll(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  return { url: url.href, authorization: `Basic ${btoa(bytes)}` };
}

function httpOf(from: Fields, sent: string) {
  const { url, authorization } = requestTo(sent);
  const given = (from.entries("Header") ?? []).filter(([, values]) => values !== null);
  if (authorization !== undefined && !given.some(([name]) => name.toLowerCase() === "authorization")) {
    given.push(["Authorization", [authorization]]);
  }
  const headers = given.map(([name, values]) => {
    if (Array.isArray(values) && values.every((value) => typeof value === "string")) {
      return [name, values.join(", ")] as const;
    }
    throw bad(`Invalid check: Header.${name.slice(0, 80)} must be a list of strings`);
  });
  const method = from.text("Method") ?? "";
  return {
    url,
    method: method === "" ? "GET" : method.toUpperCase(),
    headers: Object.fromEntries(headers),
    body: from.text("Body") ?? "",
    skipVerify: from.flag("TLSSkipVerify"),
    ...(from.flag("DisableRedirects") === true ? {} : { followsRedirects: true }),
  };
}

/** @param text `host:port`, or `host:port/service`. */
function grpcOf(from: Fields, text: string) {
  const [address = "", ...service] = text.split("/");
  return {
    ...addressOf("GRPC", address),
    service: service.join("/"),
    tls: from.flag("GRPCUseTLS") ?? false,
    skipVerify: from.flag("TLSSkipVerify"),
  };
}

function addressOf(field: string, text: string) {
  const [, bracketed, plain, port] = /^(?:\[([^\]]*)\]|([^:]*)):([0-9]{1,5})$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  if (host === undefined)
    throw bad(`Invalid check: ${field} must be host:port, not ${JSON.stringify(text.slice(0, 80))}`);
  // Go reads `:8080` as this machine.
  return { host: host === "" ? "localhost" : host, port: Number(port) };
}
