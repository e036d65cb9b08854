/** A key as reads return it. */
import type { ByteString, LeaseId, Revision } from "../../support/brand.ts";

export interface Entry {
  readonly key: ByteString;
  readonly value: Uint8Array;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** The number of writes since the key was created, from 1. */
  readonly version: number;
  readonly lease: LeaseId | null;
  /** E15: the log time at which the key's ttl ends. The store leaves it out, and replies add it. */
  readonly expires?: number;
}
