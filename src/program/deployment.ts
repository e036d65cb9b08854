/** Requests to the deployment that `--from` names. A failed request becomes a one-line error with exit code 1. */
import { SynodError } from "../client/error.ts";
import { Transport } from "../client/transport/transport.ts";
import { CommandError, UsageError } from "./errors.ts";
import { withVariableHint } from "./token-advice.ts";

/** @throws {UsageError} for an API token that cannot be sent. */
export function deploymentAt(url: string, token: string | undefined): Transport {
  try {
    return new Transport(url, { token, timeout: 10 });
  } catch (error) {
    throw SynodError.is(error) ? new UsageError(error.message) : error;
  }
}

/** @throws {CommandError} when the deployment cannot be reached, or when the answer is a problem or not JSON. */
export async function getJson(from: string, path: string, token: string | undefined): Promise<unknown> {
  try {
    return (await deploymentAt(from, token).send({ method: "GET", path, repeatable: "reads" })).json;
  } catch (error) {
    if (!SynodError.is(error)) throw error;
    const answered = error.status === 0 ? "" : `${from}${path} answered ${error.status} ${error.code}: `;
    throw new CommandError(`${answered}${withVariableHint(error.message)}`);
  }
}
