/**
 * Writes DNS messages: answers for the DNS API, queries for `synod dns`. Compresses repeated names. Records that do not
 * fit are left out, and the flag TC (truncated) is set.
 */
import { assert } from "../support/assert.ts";
import { dnsClasses, dnsCodes, extendedErrors, dnsTypes, ednsUdpBytes, emptyReply, messageBytes } from "./message.ts";
import type { DnsData, DnsHeader, DnsQuery, DnsQuestion, DnsRecord, DnsReply, Edns } from "./message.ts";
import { nameBytes, wireLength, type DnsName } from "./labels.ts";

type QueryParts = Pick<DnsQuery, "header" | "edns"> & { readonly question: DnsQuestion | null };

/** Sizes of the OPT record and of its option for extended errors (RFC 8914). */
const optBytes = 11;
const extendedErrorBytes = 6;
const extendedErrorOption = 15;
/** Compression pointers have 14 bits. */
const maxPointer = 0x3fff;

const flag = { response: 0x8000, authoritative: 0x0400, truncated: 0x0200, recursion: 0x0100, unchecked: 0x0010 };

/** @param atMost the largest size of the message in bytes. */
export function encodeReply(
  { header, question, edns }: QueryParts,
  reply: DnsReply,
  atMost = messageBytes,
): Uint8Array<ArrayBuffer> {
  const writer = new Writer(
    atMost - (edns === null ? 0 : optBytes + (reply.extendedError === undefined ? 0 : extendedErrorBytes)),
  );
  const counts = { answers: 0, authorities: 0, additionals: 0 };
  writer.skip(12);
  if (question !== null) writer.question(question);
  let full = false;
  for (const section of ["answers", "authorities", "additionals"] as const) {
    for (const record of reply[section]) {
      full ||= !writer.record(record);
      if (full) break;
      counts[section] += 1;
    }
  }
  const truncated = counts.answers < reply.answers.length || counts.authorities < reply.authorities.length;
  if (edns !== null) writer.opt(edns, reply);
  writer.header(
    header,
    flag.response |
      (reply.authoritative ? flag.authoritative : 0) |
      // Records missing in the additional section need no TC (RFC 2181, section 9).
      (truncated ? flag.truncated : 0) |
      (reply.code & 15),
    [question === null ? 0 : 1, counts.answers, counts.authorities, counts.additionals + (edns === null ? 0 : 1)],
  );
  return writer.bytes();
}

export function encodeQuery({ header, question, edns }: DnsQuery): Uint8Array<ArrayBuffer> {
  const writer = new Writer(messageBytes);
  writer.skip(12);
  writer.question(question);
  if (edns !== null) writer.opt(edns, emptyReply(dnsCodes.NOERROR));
  writer.header(header, 0, [1, 0, 0, edns === null ? 0 : 1]);
  return writer.bytes();
}

class Writer {
  #bytes = new Uint8Array(1024);
  #length = 0;
  readonly #atMost: number;
  /** The position of each name written so far, and of each of its suffixes, for compression pointers. */
  readonly #offsets = new Map<string, number>();

  constructor(atMost: number) {
    this.#atMost = atMost;
  }

  bytes(): Uint8Array<ArrayBuffer> {
    return this.#bytes.slice(0, this.#length);
  }

  skip(count: number): void {
    this.#length += count;
  }

  header(
    { id, opcode, recursionDesired, checkingDisabled }: DnsHeader,
    flags: number,
    counts: readonly number[],
  ): void {
    const end = this.#length;
    this.#length = 0;
    this.#uint16(id);
    this.#uint16(
      flags | (opcode << 11) | (recursionDesired ? flag.recursion : 0) | (checkingDisabled ? flag.unchecked : 0),
    );
    for (const count of counts) this.#uint16(count);
    this.#length = end;
  }

  question({ name, type, class: of }: DnsQuestion): void {
    this.#name(name, true);
    this.#uint16(type);
    this.#uint16(of);
  }

  /** @returns false, without writing anything, when the record does not fit. */
  record({ name, ttl, data }: DnsRecord): boolean {
    const start = this.#length;
    this.#name(name, true);
    this.#uint16(dnsTypes[data.type]);
    this.#uint16(dnsClasses.IN);
    this.#uint32(ttl);
    const lengthAt = this.#length;
    this.skip(2);
    this.#data(data);
    const end = this.#length;
    if (end > this.#atMost) {
      this.#length = start;
      for (const [tail, offset] of this.#offsets) if (offset >= start) this.#offsets.delete(tail);
      return false;
    }
    this.#length = lengthAt;
    this.#uint16(end - lengthAt - 2);
    this.#length = end;
    return true;
  }

  opt({ dnssecOk }: Edns, { code, extendedError }: DnsReply): void {
    this.#uint8(0);
    this.#uint16(dnsTypes.OPT);
    this.#uint16(ednsUdpBytes);
    this.#uint8(code >> 4);
    // EDNS version 0.
    this.#uint8(0);
    this.#uint16(dnssecOk ? 0x8000 : 0);
    this.#uint16(extendedError === undefined ? 0 : extendedErrorBytes);
    if (extendedError === undefined) return;
    this.#uint16(extendedErrorOption);
    this.#uint16(2);
    const isStaleNxdomain = extendedError === "stale" && code === dnsCodes.NXDOMAIN;
    this.#uint16(extendedErrors[isStaleNxdomain ? "staleNxdomain" : extendedError]);
  }

  #data(data: DnsData): void {
    switch (data.type) {
      case "A":
      case "AAAA":
        assert(data.address.length === (data.type === "A" ? 4 : 16), "an address has the length of its type");
        for (const byte of data.address) this.#uint8(byte);
        return;
      case "CNAME":
      case "NS":
        return this.#name(data.name, true);
      case "SRV":
        this.#uint16(data.priority);
        this.#uint16(data.weight);
        this.#uint16(data.port);
        // Not compressed (RFC 2782): some resolvers do not follow pointers here.
        return this.#name(data.target, false);
      case "TXT":
        // A TXT record has at least one string.
        for (const text of data.strings.length === 0 ? [""] : data.strings) this.#string(text);
        return;
      case "SOA":
        this.#name(data.primary, true);
        this.#name(data.mailbox, true);
        for (const number of [data.serial, data.refresh, data.retry, data.expire, data.minimum]) this.#uint32(number);
        return;
    }
  }

  #name(name: DnsName, mayPoint: boolean): void {
    assert(wireLength(name) <= nameBytes, "a name fits into a message");
    for (let i = 0; i < name.length; i += 1) {
      // Suffixes are compared case-sensitively, so that names are written as given. Each label's length is part of the
      // map's key, because a label may contain any separator.
      const tail = name
        .slice(i)
        .map((label) => String.fromCharCode(label.length) + label)
        .join("");
      const offset = this.#offsets.get(tail);
      if (offset !== undefined && mayPoint) return this.#uint16(0xc000 | offset);
      if (offset === undefined && this.#length <= maxPointer) this.#offsets.set(tail, this.#length);
      this.#string(name[i] ?? "");
    }
    this.#uint8(0);
  }

  #string(text: string): void {
    assert(text.length <= 255, "a string's length fits into a byte");
    this.#uint8(text.length);
    for (let i = 0; i < text.length; i += 1) this.#uint8(text.charCodeAt(i));
  }

  #uint32(value: number): void {
    this.#uint16(Math.floor(value / 0x1_0000));
    this.#uint16(value % 0x1_0000);
  }

  #uint16(value: number): void {
    this.#uint8(value >> 8);
    this.#uint8(value);
  }

  #uint8(value: number): void {
    // A write beyond the end of a typed array would be ignored, and `skip` can move the length beyond it.
    if (this.#length >= this.#bytes.length) {
      const larger = new Uint8Array(2 * this.#length);
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    this.#bytes[this.#length] = value;
    this.#length += 1;
  }
}
