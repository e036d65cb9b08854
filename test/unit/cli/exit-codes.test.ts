/** The exit code that an error of the library gives the command. */
import { expect, it } from "vitest";
import { explained, Unavailable } from "../../../src/cli/verbs/client.ts";
import { SynodError } from "../../../src/client/error.ts";
import { UsageError } from "../../../src/program/errors.ts";

it.each([
  [401, "unauthorized"],
  [403, "forbidden"],
] as const)("[G7] %i is a wrong API token, unless an earlier attempt may have been applied", async (status, code) => {
  const failWith = async (outcome: "not-applied" | "unknown"): Promise<never> =>
    explained(async () => Promise.reject(new SynodError(code, "refused", { status, outcome })));
  await expect(failWith("not-applied")).rejects.toBeInstanceOf(UsageError);
  await expect(failWith("unknown")).rejects.toBeInstanceOf(Unavailable);
});
