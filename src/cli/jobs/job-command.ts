/**
 * Runs the command of `synod work` for one job: the data on its standard input, the result on its standard output. The
 * command runs in the background, so Ctrl-C lets it finish.
 */
import { StringDecoder } from "node:string_decoder";
import type { Effects, RunningJob } from "../../client/index.ts";
import { limits } from "../../support/limits.ts";
import { decodedText } from "../input.ts";
import { printErrors } from "../../program/output.ts";
import { defaultGraceMs, runChild } from "../../program/processes/child.ts";
import { line } from "../verbs/client.ts";
import { fenceVariables } from "../verbs/fences.ts";
import { resultIn } from "../verbs/json-input.ts";

/** The most output that is kept. It is above the limit of a result, because the printed JSON may be indented. */
const mostPrintedBytes = 16 * limits.jobs.jobDataBytes;
/** How many characters from the end of the command's standard error are part of a failure's message. */
const keptErrorCharacters = 800;
/** The exit code after which a job is not retried. It is EX_DATAERR of sysexits.h: the input is wrong. */
const finalExitCode = 65;

/** @returns the job's result. @throws {Error} if the command fails, with a field `retry` and the end of its stderr. */
export async function runCommand(
  program: readonly string[],
  job: RunningJob,
  environment: NodeJS.ProcessEnv,
  hasEffects = false,
): Promise<unknown> {
  const { id, key = "", token, attempt, data, signal, withResult } = job;
  const env = {
    ...environment,
    ...fenceVariables("SYNOD_JOB", `${id};${token}`, environment),
    SYNOD_JOB_ID: id,
    SYNOD_JOB_KEY: key,
    SYNOD_JOB_ATTEMPT: String(attempt),
  };
  const printed: Buffer[] = [];
  let printedBytes = 0;
  const decoder = new StringDecoder();
  let errors = "";
  const onOutput = (stream: "stdout" | "stderr", bytes: Buffer): void => {
    if (stream === "stderr") {
      errors = `${errors}${decoder.write(bytes)}`.slice(-limits.jobs.jobStackCharacters);
      return printErrors(bytes);
    }
    printedBytes += bytes.length;
    if (printedBytes <= mostPrintedBytes) printed.push(bytes);
  };
  // G9: the command is killed soon after the job's deadline, while Synod still counts the attempt as running. The
  // attempt outlasts the deadline by at least a fifth of the lease, or by 30 s.
  const deadline = (): number => job.deadline + Math.min((job.lease * 1000) / 10, defaultGraceMs);
  const input = line(data);
  const { code, endedBy } = await runChild(program, { env, input, onOutput, signal, deadline });
  // The command's standard error takes the place of the stack, which would only show the code of `synod`.
  const failure = (message: string, retry: boolean): Error =>
    Object.assign(new Error(message), { retry, stack: errors.trimEnd() });
  if (code !== 0) {
    const last = errors.slice(-keptErrorCharacters).trim();
    const detail = last === "" ? "" : `: ${last.toWellFormed()}`;
    throw failure(`${program[0]} ended with ${endedBy ?? code}${detail}`, code !== finalExitCode);
  }
  try {
    const output = outputOf(printed, printedBytes);
    return checkedResult(hasEffects ? takeEffects(output, withResult) : output);
  } catch (error) {
    // No retry: the work is done, and another attempt would repeat it and print the same output.
    throw failure(`${program[0]} succeeded, but its output cannot be the result: ${(error as Error).message}`, false);
  }
}

const tooLarge = (bytes: number): Error =>
  new Error(`it has ${bytes} bytes, and may have ${limits.jobs.jobDataBytes}: print logs to standard error`);

function outputOf(printed: readonly Buffer[], printedBytes: number): unknown {
  if (printedBytes > mostPrintedBytes) throw tooLarge(printedBytes);
  const text = decodedText(Buffer.concat(printed));
  if (text === null) throw new Error("it is not UTF-8: encode it, for example in base64");
  return resultIn(text);
}

/** @returns the field `result`. The other fields go to `withResult`, which validates them. */
function takeEffects(output: unknown, withResult: RunningJob["withResult"]): unknown {
  if (typeof output !== "object" || Array.isArray(output)) {
    throw new Error("with --effects it must be a JSON object with the fields result, writes and jobs");
  }
  const { result = null, ...effects } = { ...output } as Effects & { readonly result?: unknown };
  const unknown = Object.keys(effects).find((name) => name !== "writes" && name !== "jobs");
  if (unknown !== undefined)
    throw new Error(`the field ${unknown} is unknown: --effects takes result, writes and jobs`);
  withResult(effects);
  return result;
}

function checkedResult(result: unknown): unknown {
  const bytes = Buffer.byteLength(line(result)) - 1;
  if (bytes > limits.jobs.jobDataBytes) throw tooLarge(bytes);
  return result;
}
