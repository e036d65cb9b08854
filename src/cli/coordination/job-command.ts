/**
 * Runs the command of `synod work` for one job: the data on its standard input, the result on its standard output. The
 * command gets a process group of its own. So Ctrl-C lets it finish, and an abort also ends the programs that it started.
 */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import type { Job } from "../../client/index.ts";
import { textOf } from "../../support/bytes.ts";
import { limits } from "../../support/limits.ts";
import { CommandError } from "../errors.ts";
import { resultIn } from "./json-input.ts";

/** More than a result may have, because JSON may be indented. */
const mostPrintedBytes = 16 * limits.jobDataBytes;
/** The end of the standard error that is stored with a failure, in characters. */
const keptErrorCharacters = 800;
/** How long a command may take to end after SIGTERM. */
const graceMs = 5000;
/** EX_DATAERR of sysexits.h: the input is wrong, so another attempt would fail, too. */
const finalExitCode = 65;

/** The command does not exist or is not executable. No job is to blame. */
export class CannotStart extends CommandError {
  override readonly exitCode = 127;
}

/** @returns the result. @throws {Error} with the end of the command's standard error, if it fails. */
export async function runCommand(
  [command = "", ...args]: readonly string[],
  { id, key = "", token, attempt, data, signal }: Job,
  environment: NodeJS.ProcessEnv,
): Promise<unknown> {
  const env = {
    ...environment,
    SYNOD_JOB: `${id};${token}`,
    SYNOD_JOB_ID: id,
    SYNOD_JOB_KEY: key,
    SYNOD_JOB_ATTEMPT: String(attempt),
  };
  const child = spawn(command, args, { stdio: "pipe", env, detached: process.platform !== "win32" });
  await once(child, "spawn").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") throw new CannotStart(`the command ${command} does not exist`);
    throw error.code === "EACCES" ? new CannotStart(`the command ${command} is not executable`) : error;
  });
  // A command may end without reading its input.
  child.stdin.on("error", () => undefined);
  child.stdin.end(`${JSON.stringify(data)}\n`);
  const printed: Buffer[] = [];
  let printedBytes = 0;
  let errors = "";
  child.stdout.on("data", (bytes: Buffer) => {
    printedBytes += bytes.length;
    if (printedBytes <= mostPrintedBytes) printed.push(bytes);
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    errors = `${errors}${text}`.slice(-keptErrorCharacters);
    process.stderr.write(text);
  });
  const code = await endOf(child, signal);
  if (code !== 0) {
    const message = `${command} ended with ${code}${errors.trim() === "" ? "" : `: ${errors.trim()}`}`;
    throw Object.assign(new Error(message), { retry: code !== finalExitCode });
  }
  if (printedBytes > mostPrintedBytes)
    throw new Error(`${command} printed ${printedBytes} bytes, and a result may have ${limits.jobDataBytes}`);
  const text = textOf(Buffer.concat(printed));
  if (text === null) throw new Error(`${command} printed bytes that are not UTF-8: encode them, for example in base64`);
  return resultIn(text);
}

/** Waits for the command, and ends it if `signal` aborts. @returns its exit code, or the signal that ended it. */
async function endOf(child: ChildProcess, signal: AbortSignal): Promise<number | string> {
  let killing: ReturnType<typeof setTimeout> | undefined;
  const end = (): void => {
    signalGroup(child, "SIGTERM");
    killing = setTimeout(() => signalGroup(child, "SIGKILL"), graceMs);
  };
  if (signal.aborted) end();
  else signal.addEventListener("abort", end, { once: true });
  try {
    const [code, endedBy] = (await once(child, "close")) as [number | null, string];
    return code ?? endedBy;
  } finally {
    clearTimeout(killing);
    signal.removeEventListener("abort", end);
  }
}

function signalGroup(child: ChildProcess, signal: NodeJS.Signals): void {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, signal);
  } catch {
    // The group has ended, or the platform has none.
    child.kill(signal);
  }
}
