/**
 * The time as a 48-byte NTP packet. NTP clients do not know the clock's tick of 1 ms, and the stamps in a packet must
 * not run backwards. So both stamps are moved to the middle of their tick, and the dispersion includes the half tick.
 *
 * A JSON response has no such correction. If a client with a finer clock applies NTP's usual formula to its stamps, the
 * offset is up to 0.5 ms too low.
 */
import {
  answerTo,
  encodePacket,
  parseRequest,
  kissOfDeath,
  notSynchronisedAnswer,
  packetBytes,
  type NtpPacket,
} from "../../../src/time/ntp-packet.ts";
import { fromUnixMs, shortFromSeconds, unknownTimestamp } from "../../../src/time/timestamps.ts";
import { precision, rootDispersionMs, stratum, tickMs } from "./clock-error.ts";
import { Problem } from "../../http/responses/problems.ts";
import { referenceOf } from "./response.ts";
import type { TimeReading } from "./reading.ts";

export const packetType = "application/ntp";

const refusals = {
  length: `a packet must have ${packetBytes} bytes, without extensions or signature`,
  mode: "the packet must be a client request (mode 3 or 1)",
  version: "the version must be 1 to 4",
};

/** @throws {Problem} if the packet is not a client request. */
export function requestIn(bytes: Uint8Array): NtpPacket {
  const judged = parseRequest(bytes);
  const why = judged.type === "refused" ? judged.why : bytes.length === packetBytes ? null : "length";
  if (judged.type === "refused" || why !== null) throw new Problem("invalid-body", refusals[why ?? "length"]);
  return judged.packet;
}

export function packetAnswer(request: NtpPacket, read: TimeReading): Uint8Array<ArrayBuffer> {
  const clock = {
    leap: 0,
    stratum,
    precision,
    rootDelay: 0,
    rootDispersion: shortFromSeconds((rootDispersionMs + tickMs / 2) / 1000),
    referenceId: referenceOf(read),
    // The platform does not report when it last set its clock.
    reference: unknownTimestamp,
    receive: fromUnixMs(read.t2 + tickMs / 2),
    transmit: fromUnixMs(Math.max(read.t2, read.t3) + tickMs / 2),
  };
  return encodePacket(answerTo(request, clock));
}

/** The NTP packet for a problem, or null if NTP has none. */
export function packetRefusal(request: NtpPacket, { code }: Problem): Uint8Array<ArrayBuffer> | null {
  if (code === "rate-limited") return encodePacket(kissOfDeath(request, "RATE"));
  if (code === "clock-unsynchronised" || code === "clock-unreachable")
    return encodePacket(notSynchronisedAnswer(request));
  return null;
}
