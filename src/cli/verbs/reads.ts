/** The flags that choose the consistency of a read. */
import type { ReadOptions } from "../../client/transport/reads.ts";
import type { Invocation } from "../command.ts";
import { UsageError } from "../../program/errors.ts";
import { readChoice, readInteger, readNumber } from "../flags.ts";

const levels = ["linearizable", "session", "local"] as const;

export const consistencyFlags = {
  consistency: {
    value: "LEVEL",
    about: "linearizable (default), session, or local, which needs no majority",
    offers: levels,
  },
  "at-least": { value: "REVISION", about: "a session read: the state includes this revision" },
  "max-age": { value: "SECONDS", about: "a local read: the state is not older" },
};

/** `consistencyFlags` as they appear in a usage line. */
export const consistencyForm = "[--consistency LEVEL] [--at-least REVISION] [--max-age SECONDS]";

export function consistencyOf(values: Invocation<keyof typeof consistencyFlags>["values"]): ReadOptions {
  const atLeast = readInteger("--at-least", values["at-least"]);
  const maxAge = readNumber("--max-age", values["max-age"]);
  const implied = atLeast === undefined ? (maxAge === undefined ? undefined : "local") : "session";
  const consistency = readChoice("--consistency", values.consistency, levels) ?? implied;
  // A session read needs --at-least, because each command is a new client that has not seen any revision.
  if ((consistency === "session") !== (atLeast !== undefined)) {
    throw new UsageError("--consistency session and --at-least REVISION belong together");
  }
  if (maxAge !== undefined && consistency !== "local") throw new UsageError("--max-age is for --consistency local");
  return { consistency, atLeast, maxAge };
}
