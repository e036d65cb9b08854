/**
 * DNS messages (RFC 1035, RFC 6891): types, and the parser for queries and answers. Accepts any bytes and never throws.
 * Synod has its own parser, because existing packages need Node's buffers, decode labels to text, or do not compress
 * names. The tests compare it with `dns-packet`.
 */
import type { ByteString } from "../support/brand.ts";
import { readName, type DnsName } from "./labels.ts";

/** The record types that Synod knows by name. Queries may use any other number too. */
export const dnsTypes = {
  A: 1,
  NS: 2,
  CNAME: 5,
  SOA: 6,
  PTR: 12,
  MX: 15,
  TXT: 16,
  AAAA: 28,
  SRV: 33,
  NAPTR: 35,
  OPT: 41,
  DS: 43,
  DNSKEY: 48,
  SVCB: 64,
  HTTPS: 65,
  IXFR: 251,
  AXFR: 252,
  ANY: 255,
  CAA: 257,
} as const;

export const dnsClasses = { IN: 1, ANY: 255 } as const;

/** Response codes. BADVERS needs more than the header's 4 bits, so its upper bits go into the OPT record. */
export const dnsCodes = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  BADVERS: 16,
} as const;
export type DnsCode = (typeof dnsCodes)[keyof typeof dnsCodes];

export const headerBytes = 12;
/** The largest message over TCP, whose length has two bytes. */
export const messageBytes = 65_535;
/** The largest UDP answer to a query without EDNS. */
export const plainUdpBytes = 512;
/** The UDP size that Synod announces. Packets of this size avoid IP fragmentation (RFC 9715). */
export const ednsUdpBytes = 1232;

/** Fields of a query's header that the answer repeats. */
export interface DnsHeader {
  readonly id: number;
  readonly opcode: number;
  readonly recursionDesired: boolean;
  readonly checkingDisabled: boolean;
}

export interface DnsQuestion {
  /** In the letter case of the query, which resolvers compare with the answer. */
  readonly name: DnsName;
  readonly type: number;
  readonly class: number;
}

/** What the resolver announces in its OPT record (RFC 6891). */
export interface Edns {
  readonly udpBytes: number;
  readonly version: number;
  readonly dnssecOk: boolean;
}

export interface DnsQuery {
  readonly header: DnsHeader;
  readonly question: DnsQuestion;
  readonly edns: Edns | null;
}

/** A query that is refused because of its form, with the parts that could be parsed. */
export interface DnsRefusal {
  readonly header: DnsHeader;
  readonly question: DnsQuestion | null;
  readonly edns: Edns | null;
  readonly code: DnsCode;
}

export type ParsedQuery =
  | { readonly type: "query"; readonly query: DnsQuery }
  | { readonly type: "refused"; readonly refusal: DnsRefusal }
  /** The message gets no reply: it is shorter than a header, or is itself a response, so a reply could cause a loop. */
  | { readonly type: "none" };

export type DnsData =
  /** 4 bytes for A, 16 for AAAA. */
  | { readonly type: "A" | "AAAA"; readonly address: Uint8Array }
  | { readonly type: "CNAME" | "NS"; readonly name: DnsName }
  | {
      readonly type: "SRV";
      readonly priority: number;
      readonly weight: number;
      readonly port: number;
      readonly target: DnsName;
    }
  /** Each string has at most 255 bytes. */
  | { readonly type: "TXT"; readonly strings: readonly ByteString[] }
  | {
      readonly type: "SOA";
      readonly primary: DnsName;
      readonly mailbox: DnsName;
      readonly serial: number;
      readonly refresh: number;
      readonly retry: number;
      readonly expire: number;
      readonly minimum: number;
    };

export interface DnsRecord {
  readonly name: DnsName;
  /** In seconds. */
  readonly ttl: number;
  readonly data: DnsData;
}

/** Extended errors (RFC 8914). Sent only to resolvers that use EDNS. */
export const extendedErrors = { stale: 3, staleNxdomain: 19, noReachableAuthority: 22 } as const;

/** An answer without the parts that repeat the query. */
export interface DnsReply {
  readonly code: DnsCode;
  readonly authoritative: boolean;
  readonly answers: readonly DnsRecord[];
  readonly authorities: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
  readonly extendedError?: keyof typeof extendedErrors;
}

export const emptyReply = (code: DnsCode): DnsReply => ({
  code,
  authoritative: false,
  answers: [],
  authorities: [],
  additionals: [],
});

export const uint16 = (bytes: Uint8Array, at: number): number => ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);

export const uint32 = (bytes: Uint8Array, at: number): number => uint16(bytes, at) * 0x1_0000 + uint16(bytes, at + 2);

export function parseQuery(bytes: Uint8Array): ParsedQuery {
  const flags = uint16(bytes, 2);
  if (bytes.length < headerBytes || (flags & 0x8000) !== 0) return { type: "none" };
  const header: DnsHeader = {
    id: uint16(bytes, 0),
    opcode: (flags >> 11) & 15,
    recursionDesired: (flags & 0x0100) !== 0,
    checkingDisabled: (flags & 0x0010) !== 0,
  };
  const refused = (code: DnsCode, question: DnsQuestion | null = null, edns: Edns | null = null): ParsedQuery => ({
    type: "refused",
    refusal: { header, question, edns, code },
  });
  // A query has exactly one question (RFC 9619). Other opcodes get NOTIMP, whatever follows the header.
  const parsed = uint16(bytes, 4) === 1 ? readQuestion(bytes) : null;
  const edns = parsed === null ? "malformed" : readEdns(bytes, parsed.end);
  const understood = edns === "malformed" ? null : edns;
  if (header.opcode !== 0) return refused(dnsCodes.NOTIMP, parsed?.question, understood);
  if (parsed === null) return refused(dnsCodes.FORMERR);
  const { question } = parsed;
  if (edns === "malformed" || question.type === dnsTypes.OPT) return refused(dnsCodes.FORMERR, question, understood);
  if (edns !== null && edns.version > 0) return refused(dnsCodes.BADVERS, question, edns);
  return { type: "query", query: { header, question, edns } };
}

/** @returns null for a malformed question. The question is the first name, so it has no compression pointers. */
function readQuestion(bytes: Uint8Array): { readonly question: DnsQuestion; readonly end: number } | null {
  const found = readName(bytes, headerBytes);
  if (found === null || found.end + 4 > bytes.length) return null;
  const { name, end } = found;
  return { question: { name, type: uint16(bytes, end), class: uint16(bytes, end + 2) }, end: end + 4 };
}

/** Parses all records after the question. They must end where the message ends. */
function readEdns(bytes: Uint8Array, start: number): Edns | null | "malformed" {
  const before = uint16(bytes, 6) + uint16(bytes, 8);
  const records = readRecords(bytes, start, before + uint16(bytes, 10));
  if (records === null || (records.at(-1)?.end ?? start) !== bytes.length) return "malformed";
  const [edns = null, ...more] = records.filter(({ type }) => type === dnsTypes.OPT);
  if (edns === null) return null;
  // The name of an OPT record is the root: one byte of zero.
  if (more.length > 0 || bytes[edns.start] !== 0 || records.indexOf(edns) < before) return "malformed";
  return {
    udpBytes: uint16(bytes, edns.ttlAt - 2),
    version: bytes[edns.ttlAt + 1] ?? 0,
    dnssecOk: ((bytes[edns.ttlAt + 2] ?? 0) & 0x80) !== 0,
  };
}

/** The position of a record in its message. */
export interface RecordPosition {
  readonly start: number;
  readonly type: number;
  readonly ttlAt: number;
  readonly end: number;
}

/** @returns null when there are fewer than `count` records, or when one is malformed. */
function readRecords(bytes: Uint8Array, start: number, count: number): readonly RecordPosition[] | null {
  const records: RecordPosition[] = [];
  for (let at = start; records.length < count;) {
    const fixed = readName(bytes, at)?.end;
    if (fixed === undefined || fixed + 10 > bytes.length) return null;
    const end = fixed + 10 + uint16(bytes, fixed + 8);
    if (end > bytes.length) return null;
    records.push({ start: at, type: uint16(bytes, fixed), ttlAt: fixed + 4, end });
    at = end;
  }
  return records;
}

/** The positions of all records in an answer, which are needed to forward it. */
export interface AnswerLayout {
  readonly question: DnsQuestion;
  readonly questionEnd: number;
  readonly answers: readonly RecordPosition[];
  readonly authorities: readonly RecordPosition[];
  readonly additionals: readonly RecordPosition[];
}

/** @returns null unless `bytes` are a complete and well-formed answer to one question. */
export function parseAnswer(bytes: Uint8Array): AnswerLayout | null {
  if (bytes.length < headerBytes || (uint16(bytes, 2) & 0x8000) === 0 || uint16(bytes, 4) !== 1) return null;
  const parsed = readQuestion(bytes);
  if (parsed === null) return null;
  const [first, second, third] = [uint16(bytes, 6), uint16(bytes, 8), uint16(bytes, 10)];
  const records = readRecords(bytes, parsed.end, first + second + third);
  if (records === null || (records.at(-1)?.end ?? parsed.end) !== bytes.length) return null;
  return {
    question: parsed.question,
    questionEnd: parsed.end,
    answers: records.slice(0, first),
    authorities: records.slice(first, first + second),
    additionals: records.slice(first + second),
  };
}
