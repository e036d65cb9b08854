/**
 * Forwards a DNS answer without decoding its records: replaces the id and the letter case of the question, reduces the
 * ttls by the answer's age, marks it as stale, and truncates the answer for UDP. Pure.
 */
import { dnsCodes, dnsTypes, emptyReply, headerBytes, uint16, uint32 } from "./message.ts";
import type { AnswerLayout, DnsHeader, DnsQuery, RecordPosition } from "./message.ts";
import type { DnsName } from "./labels.ts";
import { encodeReply } from "./writer.ts";

const isRecord = ({ type }: RecordPosition): boolean => type !== dnsTypes.OPT;

const allOf = ({ answers, authorities, additionals }: AnswerLayout): readonly RecordPosition[] => [
  ...answers,
  ...authorities,
  ...additionals,
];

/** The time in seconds for which the whole answer may be cached: its lowest ttl. 0 without records. */
export function lifetimeOf(bytes: Uint8Array, layout: AnswerLayout): number {
  const ttls = allOf(layout)
    .filter(isRecord)
    .map(({ ttlAt }) => uint32(bytes, ttlAt))
    // A ttl with the highest bit set counts as 0 (RFC 2181, section 8).
    .map((ttl) => (ttl > 0x7fff_ffff ? 0 : ttl));
  return ttls.length === 0 ? 0 : Math.min(...ttls);
}

/** The response code (RCODE) in the header, without the upper bits that an OPT record may add. */
export const codeOf = (bytes: Uint8Array): number => uint16(bytes, 2) & 15;

/**
 * Adapts a cached answer to a new query.
 * @param name the name as written in the new query. It may differ in letter case.
 */
export function adaptAnswer(
  bytes: Uint8Array,
  layout: AnswerLayout,
  { id, recursionDesired }: DnsHeader,
  name: DnsName,
  ageSeconds: number,
): Uint8Array<ArrayBuffer> {
  const fresh = Uint8Array.from(bytes);
  put16(fresh, 0, id);
  put16(fresh, 2, (uint16(bytes, 2) & ~0x0100) | (recursionDesired ? 0x0100 : 0));
  let at = headerBytes;
  for (const label of name) {
    at += 1;
    for (let i = 0; i < label.length; i += 1) fresh[at + i] = label.charCodeAt(i);
    at += label.length;
  }
  for (const { ttlAt } of allOf(layout).filter(isRecord)) {
    const left = Math.max(0, uint32(bytes, ttlAt) - ageSeconds);
    put16(fresh, ttlAt, Math.floor(left / 0x1_0000));
    put16(fresh, ttlAt + 2, left % 0x1_0000);
  }
  return fresh;
}

/**
 * Turns an old answer into the stale answer to a query, whose flags may differ from those of the first query. If the query
 * uses EDNS, the answer gets the extended error "Stale Answer" or "Stale NXDOMAIN Answer" (RFC 8914).
 */
export function markStale(
  bytes: Uint8Array,
  layout: AnswerLayout,
  { header, edns }: DnsQuery,
): { readonly bytes: Uint8Array<ArrayBuffer>; readonly layout: AnswerLayout } {
  // As in `truncateAnswer`, records after the old OPT record are left out.
  const start = layout.additionals.find((record) => !isRecord(record))?.start ?? bytes.length;
  const additionals = layout.additionals.filter((record) => record.start < start);

  // A reply without a question and without records has only its OPT record after the header.
  const code = codeOf(bytes) === dnsCodes.NXDOMAIN ? dnsCodes.NXDOMAIN : dnsCodes.NOERROR;
  const empty = encodeReply({ header, question: null, edns }, { ...emptyReply(code), extendedError: "stale" });
  const opt = empty.subarray(headerBytes);
  const end = start + opt.length;
  if (edns !== null) additionals.push({ start, type: dnsTypes.OPT, ttlAt: start + 5, end });

  const stale = new Uint8Array(end);
  stale.set(bytes.subarray(0, start));
  stale.set(opt, start);
  put16(stale, 2, (uint16(bytes, 2) & ~0x0010) | (header.checkingDisabled ? 0x0010 : 0));
  put16(stale, 10, additionals.length);
  return { bytes: stale, layout: { ...layout, additionals } };
}

/**
 * Leaves out records until the answer has at most `atMost` bytes, additional ones first. Sets the flag TC (truncated)
 * if answers or authorities are missing, so that the resolver repeats the query over TCP. The additional section may be
 * incomplete (RFC 2181, 9).
 */
export function truncateAnswer(
  bytes: Uint8Array<ArrayBuffer>,
  layout: AnswerLayout,
  atMost: number,
): Uint8Array<ArrayBuffer> {
  if (bytes.length <= atMost) return bytes;
  const opt = layout.additionals.find((record) => !isRecord(record));
  const room = atMost - (opt === undefined ? 0 : opt.end - opt.start);
  const fits = ({ end }: RecordPosition): boolean => end <= room;
  const [answers, authorities] = [layout.answers.filter(fits), layout.authorities.filter(fits)];
  // Records after OPT are left out. Synod writes OPT last, but other servers need not.
  const kept = layout.additionals.filter((record) => fits(record) && record.start < (opt?.start ?? Infinity));
  const additionals = kept.filter(isRecord);
  const end = [...answers, ...authorities, ...additionals].at(-1)?.end ?? layout.questionEnd;
  const tail = opt === undefined ? new Uint8Array(0) : bytes.subarray(opt.start, opt.end);
  const less = new Uint8Array(end + tail.length);
  less.set(bytes.subarray(0, end));
  less.set(tail, end);
  put16(less, 6, answers.length);
  put16(less, 8, authorities.length);
  put16(less, 10, additionals.length + (opt === undefined ? 0 : 1));
  const missing = answers.length < layout.answers.length || authorities.length < layout.authorities.length;
  if (missing) put16(less, 2, uint16(less, 2) | 0x0200);
  return less;
}

function put16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 8;
  bytes[at + 1] = value & 0xff;
}
