/** Every outcome, with its encoding for stored rows and for messages, and whether its size is bounded. */
import { revision, type Revision } from "../../support/brand.ts";
import {
  isCount,
  isInteger,
  isTime,
  isTuple,
  isWhole,
  oneOf,
  orNull,
  parseJson,
  wholeIn,
} from "../../support/json/json-shape.ts";
import { jobResultCodec } from "../jobs/commands.ts";
import { isDestination } from "../settings/records.ts";
import { restoreResults } from "../restore/command.ts";
import { isOneOf, packResponse, readResponses } from "../engine/transactions/transaction-codec.ts";
import type { Outcome, Refusal } from "../shared/command.ts";
import { isName, isStoredKey, isTtl } from "../shared/stored-names.ts";
import { codecOf, variantCodec, type Codec, type OfType } from "../shared/variants.ts";

export const refusals = [
  "key-not-found",
  "lease-not-found",
  "lease-exists",
  "lease-elsewhere",
  "lock-lost",
  "attempt-lost",
  "awaits-restore",
  "jobs-full",
  "queue-full",
  "compacted",
  "future",
  "result-too-large",
  "too-many-keys",
  "frozen",
  "moved",
  "not-moved",
  "moves-overlap",
  "too-many-moves",
  "busy",
  "below-min",
  "above-max",
  "not-an-integer",
  "counter-overflow",
  "expiry-passed",
] as const satisfies readonly Refusal[];

const isRevision = wholeIn<Revision>(0);

type OutcomeOf<Type extends Outcome["type"]> = OfType<Outcome, Type>;

interface OutcomeKind<Type extends Outcome["type"]> extends Codec<OutcomeOf<Type>, null> {
  /** True if the outcome has only a few numbers and fixed words, so that the store need not measure its size. */
  readonly isSmall: boolean;
}

/** No released version can decode a new outcome or field. So only a command that needs new semantics may have one. */
const outcomeTable: { readonly [Type in Outcome["type"]]: OutcomeKind<Type> } = {
  put: {
    tag: "p",
    isSmall: true,
    pack: (outcome) => {
      const parts = [outcome.revision, outcome.version, outcome.createRevision, outcome.renewedOnly ? 1 : 0];
      return outcome.others === undefined ? parts : [...parts, outcome.others];
    },
    read: readPut,
  },
  deleted: {
    tag: "d",
    isSmall: true,
    pack: (outcome) => [outcome.existed ? 1 : 0, outcome.revision],
    read: ([, existed, at, ...more]) =>
      isWhole(existed, 0, 1) && isRevision(at) && more.length === 0
        ? { type: "deleted", existed: existed === 1, revision: at }
        : null,
  },
  expired: { isSmall: true, ...variantCodec("expired", "e", { deletedKeys: isCount, revision: isRevision }) },
  revoked: { isSmall: true, ...variantCodec("revoked", "r", { deletedKeys: isCount, revision: isRevision }) },
  suspected: { isSmall: true, ...variantCodec("suspected", "s", { heldUntil: isTime, revision: isRevision }) },
  granted: { isSmall: true, ...variantCodec("granted", "g", { ttlMs: isTtl, revision: isRevision }) },
  renewed: { isSmall: true, ...variantCodec("renewed", "n", { ttlMs: isTtl, revision: isRevision }) },
  txn: {
    tag: "t",
    isSmall: false,
    pack: (outcome) => [outcome.revision, outcome.succeeded ? 1 : 0, outcome.responses?.map(packResponse) ?? null],
    read: readTxn,
  },
  compacted: { isSmall: true, ...variantCodec("compacted", "x", { revision: isRevision }) },
  joined: {
    tag: "q",
    isSmall: false,
    pack: (outcome) => [
      outcome.key,
      outcome.token,
      outcome.created ? 1 : 0,
      outcome.revision,
      ...(outcome.grantedTo === undefined ? [] : [outcome.grantedTo]),
    ],
    read: readJoined,
  },
  jobs: {
    tag: "j",
    isSmall: false,
    pack: (outcome) => [jobResultCodec.pack(outcome.answer), outcome.revision],
    read: (parts) => {
      const answer = isTuple(parts, 3) ? jobResultCodec.read(parts[1]) : null;
      return answer === null || !isCount(parts[2]) ? null : { type: "jobs", answer, revision: revision(parts[2]) };
    },
  },
  permits: {
    isSmall: true,
    ...variantCodec("permits", "P", {
      remaining: isCount,
      retryAfterMs: isCount,
      resetAfterMs: isCount,
      reserved: isCount,
      revision: isRevision,
    }),
  },
  restore: { isSmall: true, ...variantCodec("restore", "R", { result: oneOf(restoreResults), revision: isRevision }) },
  refused: {
    tag: "no",
    isSmall: true,
    pack: ({ why, revision: at, compactedRevision, to, counter }) => [
      why,
      at,
      compactedRevision,
      ...(to === undefined ? [] : [to]),
      ...(counter === undefined ? [] : [[counter.key, counter.current]]),
    ],
    read: readRefused,
  },
  "condition-failed": { isSmall: true, ...variantCodec("condition-failed", "c", { modRevision: orNull(isRevision) }) },
  "out-of-order": { isSmall: true, ...variantCodec("out-of-order", "o", { expected: isCount }) },
  "past-deadline": { isSmall: true, ...variantCodec("past-deadline", "late", {}) },
  "deadline-too-far": { isSmall: true, ...variantCodec("deadline-too-far", "far", {}) },
  "id-reused": { isSmall: true, ...variantCodec("id-reused", "reused", {}) },
};

export const { pack: packOutcome, read: readOutcome } = codecOf<Outcome, null>(outcomeTable, null);

/** The refusal of an `add` is not small, because it has a key. */
export const isSmallOutcome = (outcome: Outcome): boolean =>
  outcomeTable[outcome.type].isSmall && !("counter" in outcome);

export const encodeOutcome = (outcome: Outcome): string => JSON.stringify(packOutcome(outcome));

export const decodeOutcome = (text: string): Outcome | null => readOutcome(parseJson(text));

function readPut(parts: readonly unknown[]): OutcomeOf<"put"> | null {
  if (parts.length < 5 || parts.length > 6) return null;
  const [, mod, version, created, renewedOnly, others] = parts;
  if (!isCount(mod) || !isCount(version) || !isCount(created)) return null;
  if (renewedOnly !== 0 && renewedOnly !== 1) return null;
  if (parts.length === 6 && !isCount(others)) return null;
  return {
    type: "put",
    revision: revision(mod),
    version,
    createRevision: revision(created),
    renewedOnly: renewedOnly === 1,
    ...(isCount(others) ? { others: revision(others) } : {}),
  };
}

function readTxn(parts: readonly unknown[]): OutcomeOf<"txn"> | null {
  if (!isTuple(parts, 4)) return null;
  const [, at, succeeded, packed] = parts;
  const responses = packed === null ? null : readResponses(packed);
  if (!isCount(at) || (succeeded !== 0 && succeeded !== 1) || (responses === null) !== (packed === null)) return null;
  return { type: "txn", revision: revision(at), succeeded: succeeded === 1, responses };
}

function readJoined(parts: readonly unknown[]): OutcomeOf<"joined"> | null {
  if (!isTuple(parts, 5) && !isTuple(parts, 6)) return null;
  const [, key, token, created, at, grantedTo] = parts;
  if (!isStoredKey(key) || !isCount(token) || (created !== 0 && created !== 1) || !isCount(at)) return null;
  const joined = {
    type: "joined",
    key,
    token: revision(token),
    created: created === 1,
    revision: revision(at),
  } as const;
  if (parts.length === 5) return joined;
  return isName(grantedTo) ? { ...joined, grantedTo } : null;
}

function readRefused(parts: readonly unknown[]): OutcomeOf<"refused"> | null {
  const [, why, at, compacted, more] = parts;
  if (!isOneOf(why, refusals) || !isCount(at) || !isCount(compacted)) return null;
  const refused = { type: "refused", why, revision: revision(at), compactedRevision: revision(compacted) } as const;
  if (parts.length !== 5) return parts.length === 4 ? refused : null;
  if (isDestination(more)) return { ...refused, to: more };
  const [key, current] = isTuple(more, 2) ? more : [];
  return isStoredKey(key) && (current === null || isInteger(current))
    ? { ...refused, counter: { key, current } }
    : null;
}
