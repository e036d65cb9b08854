/**
 * Remembers across restarts where the deleted entries at the front of a wait list end. A replica with sparse traffic
 * restarts for most requests, and would pass over thousands of former holders each time. A new entry always has the
 * highest key, so a start never becomes wrong, and changes no result (SPEC K21).
 */
import type { ByteString } from "../../support/brand.ts";
import type { Keys } from "../engine/keys/keys.ts";
import type { LocalNotes } from "../engine/meta/local-notes.ts";

/** A start is moved once that skips this many deleted entries, because writing a row costs far more than reading one. */
const fewestSkipped = 32;
/** A history of 10,000 revisions has at most 156 wait lists with that many deleted entries. */
const mostStarts = 160;

export class WaitListStarts {
  readonly #keys: Keys;
  readonly #notes: LocalNotes;
  #known: readonly ByteString[] | null = null;

  constructor(keys: Keys, notes: LocalNotes) {
    this.#keys = keys;
    this.#notes = notes;
  }

  /** A key before which the wait list has no entry. */
  of(waitList: ByteString): ByteString {
    return this.#all().find((start) => start.startsWith(waitList)) ?? waitList;
  }

  /** @param first the key of the first entry. For an empty wait list, the lowest key that a new entry can get. */
  advance(waitList: ByteString, first: ByteString): void {
    const skipped = this.#keys.first({ from: this.of(waitList), exclusive: false, until: first }, fewestSkipped);
    if (skipped === null || skipped.keys < fewestSkipped) return;
    this.#known = [first, ...this.#all().filter((start) => !start.startsWith(waitList))].slice(0, mostStarts);
    this.#notes.set("wait-list-starts", JSON.stringify(this.#known));
  }

  #all(): readonly ByteString[] {
    return (this.#known ??= JSON.parse(this.#notes.get("wait-list-starts") ?? "[]") as readonly ByteString[]);
  }
}
