/** Commands as a leader would write them into one slot. */
import { encodeBatch } from "../../src/store/commands/batch-codec.ts";
import { encodeCommand } from "../../src/store/commands/command-codec.ts";
import type { Batch, Command } from "../../src/store/shared/command.ts";
import { oldestSemantics } from "../../src/store/shared/semantics.ts";
import { semanticsOf } from "../../src/store/commands/operation-table.ts";
import { releasedSemanticsOf } from "./released-semantics.ts";

/** The lowest semantics that have all of the commands, as in a stored log. */
export const semanticsIn = (commands: readonly Command[]): number =>
  Math.max(oldestSemantics, ...commands.map((command) => Math.max(semanticsOf(command), releasedSemanticsOf(command))));

export const batchText = (
  { stamp, commands }: Pick<Batch, "stamp" | "commands">,
  atLeast: number = oldestSemantics,
): string => encodeBatch(stamp, commands.map(encodeCommand), Math.max(atLeast, semanticsIn(commands)));
