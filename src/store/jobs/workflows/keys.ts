/**
 * The keys of workflows and their executions ("runs"). A run has one small record. Its steps, its events and the jobs
 * of its steps ("parts") have a key each under one prefix, so no value grows with the length of a list.
 */
import type { ByteString } from "../../../support/brand.ts";
import { jobId, jobOfId, within, type JobName } from "../storage/keys.ts";
import { jobPrefixes } from "../../shared/key-space.ts";

/** A run is named like a job: by the revision that created it. */
export interface RunName {
  readonly workflow: string;
  readonly run: JobName;
}

/** Names one execution of a step. `round` grows each time a retry restarts the step from its beginning. */
export interface StepRound {
  readonly step: string;
  readonly round: number;
}

export const workflowsPrefix = jobPrefixes.workflow;
export const workflowKey = (workflow: string): ByteString => `${workflowsPrefix}${workflow}` as ByteString;
export const runCountsKey = (workflow: string): ByteString => `${jobPrefixes["run-counts"]}${workflow}` as ByteString;
/** Its value is the name of the run that has this client-chosen key, or a kept key (`storage/kept-key.ts`). */
export const uniqueRunKey = (workflow: string, key: string): ByteString => within("unique-run", workflow, key);
export const runKey = ({ workflow, run }: RunName): ByteString => within("run", workflow, run);

const below = ({ workflow, run }: RunName, rest: string): ByteString =>
  within("run-contents", workflow, `${run}/${rest}`);

/** The common prefix of the keys below, which hold everything of a run except its record. */
export const contentsOf = (run: RunName): ByteString => below(run, "");
/** The run's own copy of the workflow (SPEC J6). */
export const pinnedKey = (run: RunName): ByteString => below(run, "d");
export const inputKey = (run: RunName): ByteString => below(run, "i");
export const eventKey = (run: RunName, event: string): ByteString => below(run, `e/${event}`);
export const stepKey = (run: RunName, step: string): ByteString => below(run, `s/${step}`);
/** The keys of a finished step's result, and of the errors of the failed parts that the step tolerated. */
export const resultKey = (run: RunName, step: string): ByteString => below(run, `r/${step}`);
export const errorsKey = (run: RunName, step: string): ByteString => below(run, `x/${step}`);
/** J35: a text that jobs share. `variant` tells the forms of one input or result apart. */
export const sharedKey = (run: RunName, { step, round }: StepRound, variant: string): ByteString =>
  below(run, `c/${step}/${round}/${variant}`);
/** J39: exists while a job that the run has cancelled still runs. It is not in the part, which a retry may replace. */
export const stoppingKey = (run: RunName, job: JobName): ByteString => below(run, `t/${job}`);
/** Its value is the index of the step's first job whose element has this key. */
export const elementKey = (run: RunName, { step, round }: StepRound, key: string): ByteString =>
  below(run, `u/${step}/${round}/${key}`);

const indexDigits = 8;

export const partsPrefix = (run: RunName, { step, round }: StepRound): ByteString => below(run, `p/${step}/${round}/`);
export const partKey = (run: RunName, round: StepRound, index: number): ByteString =>
  `${partsPrefix(run, round)}${String(index).padStart(indexDigits, "0")}` as ByteString;
export const indexOfPart = (key: string): number => Number(key.slice(-indexDigits));

/** Parses the key of a part. @param rest the key after the workflow's name. @returns null for any other key. */
export function partIn(rest: string): { readonly run: JobName; readonly step: string; readonly index: number } | null {
  const [run = "", kind, step = ""] = rest.split("/");
  return kind === "p" ? { run, step, index: indexOfPart(rest) } : null;
}

export const runId = ({ workflow, run }: RunName): string => jobId(workflow, run);

export function runOfId(id: string): RunName | null {
  const found = jobOfId(id);
  return found === null ? null : { workflow: found.queue, run: found.job };
}
