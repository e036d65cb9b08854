/** Answers of a deployment, for the tests of the DNS bridge. */
import { dnsCodes, emptyReply, parseAnswer, type DnsCode, type DnsQuery } from "../../../../src/dns/message.ts";
import { encodeReply } from "../../../../src/dns/writer.ts";
import type { UpstreamAnswer } from "../../../../src/bridges/dns/upstream.ts";

/** A reply with `count` addresses and a TTL of 5 seconds. */
export function replyTo(query: DnsQuery, count: number, code: DnsCode = dnsCodes.NOERROR): UpstreamAnswer {
  const answers = Array.from({ length: count }, (_, i) => ({
    name: query.question.name,
    ttl: 5,
    data: { type: "A" as const, address: Uint8Array.of(10, 0, i >> 8, i & 255) },
  }));
  const bytes = encodeReply(query, { ...emptyReply(code), answers });
  const layout = parseAnswer(bytes);
  if (layout === null) throw new Error("unreachable");
  return { bytes, layout, ageSeconds: 0, isFromRegion: code === dnsCodes.NOERROR || code === dnsCodes.NXDOMAIN };
}

export const codeOf = (bytes: Uint8Array | null): number => (bytes?.[3] ?? 255) & 15;
