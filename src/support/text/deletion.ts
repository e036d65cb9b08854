/** What the command and the gateway say about a deleted namespace. */

/** For a namespace that has a tombstone but no mark: its deletion was interrupted, or an older list was restored. */
export const repeatDeletion = (namespace: string): string =>
  `${namespace} was deleted, but is still listed. Repeat the deletion: synod namespace delete ${namespace}`;

export const skippedAsDeleted = (namespace: string): string => `${namespace} was deleted, so it is skipped`;
