/** Schemas for the messages of a change of the acceptor set. Upholds W1. */
import * as v from "valibot";
import { limits } from "../support/limits.ts";
import type { Subject } from "../paxos/messages.ts";
import {
  ballotSchema,
  name,
  objectsSchema,
  setSchema,
  slotSchema,
  valueSchema,
  voteSchema,
  whole,
} from "./envelope.ts";
import { isDecisionSubject, mostPageRows, shortRowsSchema } from "./short-pages.ts";

const decision = v.custom<Subject>(isDecisionSubject, "not a decision");
const rowsOf = <Row extends v.GenericSchema>(row: Row) => v.pipe(v.array(row), v.maxLength(limits.log.messagePageRows));

const row = v.strictObject({ subject: decision, promised: ballotSchema, vote: v.nullable(voteSchema) });
const longRows = v.pipe(v.array(row), v.maxLength(mostPageRows));
const decisionRows = v.lazy((rows) => (Array.isArray(rows) ? longRows : shortRowsSchema));
const logPart = { kind: v.literal("log"), after: slotSchema };
const decisionsPart = { kind: v.literal("decisions"), after: decision };

const part = v.variant("kind", [
  v.strictObject(logPart),
  v.strictObject(decisionsPart),
  v.strictObject({ kind: v.literal("decision"), subject: decision }),
]);

const page = v.variant("kind", [
  v.strictObject({
    ...logPart,
    upTo: v.nullable(slotSchema),
    floor: slotSchema,
    promised: v.nullable(ballotSchema),
    votes: rowsOf(voteSchema),
  }),
  v.strictObject({ ...decisionsPart, upTo: v.nullable(decision), rows: decisionRows }),
  v.strictObject({ kind: v.literal("decision"), row }),
]);

/** @param step the schema of a `prepare` or `accept` in the vote on the next acceptor set. */
export const changeRequestSchema = <Step extends v.GenericSchema>(step: Step) =>
  v.variant("type", [
    v.strictObject({ type: v.literal("inspect") }),
    v.strictObject({ type: v.literal("join"), set: setSchema }),
    v.strictObject({
      type: v.literal("choose"),
      set: name,
      origin: name,
      restart: v.boolean(),
      doubted: v.exactOptional(setSchema),
      step,
    }),
    v.strictObject({ type: v.literal("point"), set: setSchema }),
    v.strictObject({ type: v.literal("seal"), set: setSchema, part, kept: v.exactOptional(v.literal(true)) }),
    v.strictObject({ type: v.literal("inherit"), set: name, page }),
    v.strictObject({ type: v.literal("discard"), set: setSchema }),
    v.strictObject({ type: v.literal("list"), set: name, after: decision }),
    v.strictObject({
      type: v.literal("load"),
      set: name,
      decisions: rowsOf(
        v.strictObject({ subject: decision, value: valueSchema, ballot: v.exactOptional(ballotSchema) }),
      ),
    }),
  ]);

/** @param step the schema of the reply to a `prepare` or `accept`. */
export const changeReplySchema = <Step extends v.GenericSchema>(step: Step) =>
  v.variant("type", [
    v.strictObject({
      type: v.literal("report"),
      member: v.nullable(name),
      missing: v.strictObject({ log: v.nullable(slotSchema), decisions: v.nullable(decision) }),
      pointer: v.nullable(setSchema),
    }),
    v.strictObject({ type: v.literal("foreign") }),
    v.strictObject({ type: v.literal("doubted"), set: setSchema, round: whole }),
    v.strictObject({ type: v.literal("voted"), step }),
    v.strictObject({ type: v.literal("page"), page, previous: v.nullable(objectsSchema) }),
    v.strictObject({ type: v.literal("discarded"), more: v.boolean() }),
    v.strictObject({ type: v.literal("loaded"), kept: rowsOf(decision) }),
  ]);
