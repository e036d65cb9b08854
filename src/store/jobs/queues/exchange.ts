/**
 * The command that reports on a worker's attempts and claims its next jobs (SPEC J16), with its outcome and their
 * encodings. It contains a `report` and a `claim`, which `operations.ts` applies in this order.
 */
import { isList, isTuple, isWhole, malformed, type Malformed } from "../../../support/json/json-shape.ts";
import type { Codec } from "../../shared/variants.ts";
import { isJobName, type JobName } from "../storage/keys.ts";

export interface ExchangeOf<Report, Claim> {
  readonly type: "exchange";
  readonly report: Report | null;
  readonly claim: Claim;
  /** J17: true if the claim waited at a replica. Its worker may be gone, so it must not use a job's last attempt. */
  readonly isHeld?: true;
}

/** The `next` in the result of a claim with `isHeld` that got no job, because the attempt would be the job's last. */
export const leftLastAttempt = 0;

export interface ClaimedJob {
  readonly job: JobName;
  /** Counts from 1. */
  readonly attempt: number;
  readonly key: string | null;
  /** JSON texts. */
  readonly data: string;
  readonly checkpoint: string | null;
}

export interface ExchangedOf<Reported, Claimed> {
  readonly type: "exchanged";
  readonly reported: Reported | null;
  readonly claimed: Claimed;
  /**
   * The contents of the claimed jobs. The replica that replies adds them, and they are never stored. Absent for a
   * repeated command, or if the message has no room: the gateway then reads the jobs.
   */
  readonly contents?: readonly ClaimedJob[];
}

type Typed = { readonly type: string };
type Parts<First, Second, Invalid> = () => readonly [Codec<First, Invalid>, Codec<Second, Invalid>];

export const exchangeCodec = <Report extends Typed, Claim extends Typed>(
  parts: Parts<Report, Claim, Malformed>,
): Codec<ExchangeOf<Report, Claim>, Malformed> => ({
  tag: "e",
  pack: ({ report, claim, isHeld }) => [packPart(parts()[0], report), packPart(parts()[1], claim), isHeld ?? null],
  read: (packed) => {
    const [report, claim] = [readPart(parts()[0], packed[1]), readPart(parts()[1], packed[2])];
    if (!isTuple(packed, 4) || claim === null || (report === null && packed[1] !== null)) return malformed("exchange");
    if (packed[3] === null) return { type: "exchange", report, claim };
    return packed[3] === true ? { type: "exchange", report, claim, isHeld: true } : malformed("exchange");
  },
});

export const exchangedCodec = <Reported extends Typed, Claimed extends Typed>(
  parts: Parts<Reported, Claimed, null>,
): Codec<ExchangedOf<Reported, Claimed>, null> => ({
  tag: "e",
  pack: ({ reported, claimed, contents }) => [
    packPart(parts()[0], reported),
    packPart(parts()[1], claimed),
    contents?.map(({ job, attempt, key, data, checkpoint }) => [job, attempt, key, data, checkpoint]) ?? null,
  ],
  read: (packed) => {
    const [reported, claimed] = [readPart(parts()[0], packed[1]), readPart(parts()[1], packed[2])];
    if (!isTuple(packed, 4) || claimed === null || (reported === null && packed[1] !== null)) return null;
    if (packed[3] === null) return { type: "exchanged", reported, claimed };
    const contents = isList(packed[3]) ? packed[3].map(readClaimedJob) : [null];
    return contents.every((one) => one !== null) ? { type: "exchanged", reported, claimed, contents } : null;
  },
});

const packPart = <Part>({ tag, pack }: Codec<Part, unknown>, part: Part | null): readonly unknown[] | null =>
  part === null ? null : [tag, ...pack(part)];

/** Decodes a command or a result inside another one. @returns null unless it is valid and has the codec's tag. */
export function readPart<Part extends Typed>(codec: Codec<Part, Malformed | null>, packed: unknown): Part | null {
  const part = isList(packed) && packed[0] === codec.tag ? codec.read(packed) : null;
  return part === null || part.type === "malformed" ? null : (part as Part);
}

const isTextOrNull = (value: unknown): value is string | null => value === null || typeof value === "string";

function readClaimedJob(value: unknown): ClaimedJob | null {
  if (!isTuple(value, 5)) return null;
  const [job, attempt, key, data, checkpoint] = value;
  if (!isJobName(job) || !isWhole(attempt, 1, Number.MAX_SAFE_INTEGER) || typeof data !== "string") return null;
  return isTextOrNull(key) && isTextOrNull(checkpoint) ? { job, attempt, key, data, checkpoint } : null;
}
