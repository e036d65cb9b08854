/** Keeps the command that ends a large lease short to apply (SPEC E5). */
import type { Command } from "../../store/shared/command.ts";
import type { Store } from "../../store/store.ts";
import { limits } from "../../support/limits.ts";

/** Limits how many keys the end of a large lease deletes at once. Any other command is returned unchanged. */
export function limitDeletedKeys(store: Pick<Store, "leaseKeys">, command: Command): Command {
  const { operation } = command;
  if (operation.type !== "expire" && operation.type !== "revoke") return command;
  const atMost = limits.store.expiredKeysPerBatch;
  const isLarge = store.leaseKeys(operation.lease, atMost + 1).length > atMost;
  return isLarge ? { ...command, operation: { ...operation, atMost } } : command;
}
