/**
 * Encodes a batch of commands as text: the value of one log slot, which acceptors vote on and replicas store unchanged.
 * The leader joins it from encoded commands, and every replica decodes it. A batch names its semantics, the version of
 * the log's rules. An unknown version is told from invalid text, so an old replica can stop and report it (SPEC L4).
 */
import { logTime, type LogTime } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Batch, Command } from "../shared/command.ts";
import { logSemantics, SEMANTICS } from "../shared/semantics.ts";
import { semanticsOf } from "./operation-table.ts";
import { readCommand } from "./command-codec.ts";
import { isList, isTime, isWhole, malformed, parseJson, type Malformed } from "../../support/json/json-shape.ts";

/** A batch of a newer version. This replica must stop applying. */
export interface UnknownSemantics {
  readonly type: "unknown-semantics";
  readonly semantics: number;
}

/**
 * @param commands texts from `encodeCommand`. They are joined without encoding them again.
 * @param semantics semantics that support all of them (SPEC L10).
 */
export function encodeBatch(stamp: LogTime, commands: readonly string[], semantics: number): string {
  return `[${semantics},${stamp},[${commands.join(",")}]]`;
}

export function decodeBatch(text: string): Batch | UnknownSemantics | Malformed {
  // The length in characters never exceeds the length in bytes, so this refuses no batch that a leader could propose.
  if (text.length > limits.log.largeBatchBytes) return malformed("batch too large");
  const value = parseJson(text);
  if (!isList(value)) return malformed("a batch is an array");
  const [semantics, stamp, listed, ...rest] = value;
  if (!isWhole(semantics, 1, Number.MAX_SAFE_INTEGER)) return malformed("batch semantics");
  if (semantics > SEMANTICS) return { type: "unknown-semantics", semantics };
  if (exceedsOlderLimit(text, semantics)) return malformed("batch too large");
  if (rest.length > 0) return malformed("a batch has three parts");
  if (!isTime(stamp)) return malformed("batch stamp");
  if (!isList(listed) || listed.length > limits.log.batchCommands) return malformed("batch commands");
  const commands: Command[] = [];
  for (const item of listed) {
    const command = readCommand(item);
    if ("type" in command) return command;
    if (semanticsOf(command) > semantics) return malformed("an operation is newer than its batch");
    commands.push(command);
  }
  return { semantics, stamp: logTime(stamp), commands };
}

/** The timestamp of an encoded batch, read without decoding the rest. 0 if the text has none. */
export const stampOf = (text: string): number => Number(/^\[\d+,(\d+),/.exec(text)?.[1] ?? 0);

/** The rule of stored logs: before `largeValues`, a batch had a lower limit (L16). */
const exceedsOlderLimit = (text: string, semantics: number): boolean =>
  semantics < logSemantics.largeValues && text.length > limits.log.batchBytes;
