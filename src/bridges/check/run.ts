/** Runs one check within its timeout, and leaves no connection or process behind. Errors become its result. */
import { StringDecoder } from "node:string_decoder";
import { once } from "node:events";
import { connect } from "node:net";
import { limits } from "../../support/limits.ts";
import { CannotStart, runChild } from "../../program/processes/child.ts";
import { authorityOf, guarded, CheckRefusal } from "./addresses.ts";
import { runGrpc } from "./grpc.ts";
import { runHttp } from "./http.ts";
import type { Result, CheckTarget } from "./model.ts";

export async function runCheck(
  check: CheckTarget & { readonly timeout: number },
  allowsCommands: boolean,
  stop: AbortSignal,
): Promise<Result> {
  const run = new AbortController();
  const end = (): void => run.abort();
  const late = once(run.signal, "abort").then((): Result => critical(`no answer within ${check.timeout} s`));
  const timer = setTimeout(end, check.timeout * 1000);
  stop.addEventListener("abort", end);
  const result = await Promise.race([late, start(check, allowsCommands, run.signal).catch(failureOf)]);
  clearTimeout(timer);
  stop.removeEventListener("abort", end);
  end();
  const output = `${result.isRefused === true ? "not called" : titleOf(check)}: ${result.output}`;
  return { ...result, output: output.slice(0, limits.services.checkOutputCharacters).toWellFormed() };
}

/** @param signal aborts when the run ends for any reason, which closes its connection or process. */
async function start(target: CheckTarget, allowsCommands: boolean, signal: AbortSignal): Promise<Result> {
  switch (target.kind) {
    case "http":
      return runHttp(target, signal);
    case "grpc":
      return runGrpc(target, signal);
    case "tcp": {
      const socket = connect({ host: target.host, port: target.port, ...guarded(target.host), signal });
      await once(socket, "connect");
      socket.destroy();
      return { status: "passing", output: "Success" };
    }
    case "command":
      if (allowsCommands) return runProgram(target.args, signal);
      throw new CheckRefusal("`synod check` runs commands only with --commands");
    default:
      throw new CheckRefusal("`synod check` does not know this kind of check: install a newer version");
  }
}

function titleOf(target: CheckTarget): string {
  if (target.kind === "http") return `HTTP ${target.method} ${target.url}`;
  if (target.kind === "command") return target.args[0] ?? "";
  return `${target.kind === "tcp" ? "TCP connect" : "gRPC"} ${authorityOf(target)}`;
}

const critical = (output: string): Result => ({ status: "critical", output });

/** Whether this process could not run the check. That says nothing about the service, and must not remove it (S7). */
function isOwnFault(error: unknown): error is Error {
  if (error instanceof CheckRefusal || error instanceof CannotStart) return true;
  const { code } = Object(error) as NodeJS.ErrnoException;
  return code === "EMFILE" || code === "ERR_INVALID_CHAR";
}

function failureOf(error: unknown): Result {
  if (isOwnFault(error)) return { ...critical(error.message), isRefused: true };
  // A host name with several addresses gives one error for each address.
  const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : [error];
  return critical(errors.map((one) => (one instanceof Error ? one.message : String(one))).join(", "));
}

/** One run of a command check, without a shell. Exit code 0 is passing, 1 warning, and everything else critical. */
async function runProgram(program: readonly string[], signal: AbortSignal): Promise<Result> {
  // The API token is removed, because a command that prints its environment would publish it in the check's output.
  const { SYNOD_TOKEN: _, ...env } = process.env;
  const decoders = { stdout: new StringDecoder(), stderr: new StringDecoder() };
  let printed = "";
  const { code, endedBy } = await runChild(program, {
    env,
    input: "",
    onOutput(stream, bytes) {
      if (printed.length < limits.services.checkOutputCharacters) printed += decoders[stream].write(bytes);
    },
    signal,
    abortGraceMs: 0,
    leftoverGraceMs: 0,
  });
  const status = code === 0 ? "passing" : code === 1 ? "warning" : "critical";
  return { status, output: `${endedBy ?? `exit code ${code}`} Output: ${printed}` };
}
