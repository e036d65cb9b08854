/** The keys of a prefix, from a cache that needs no connection and no timer between calls (SPEC G74). */
import { testEpoch } from "../../support/test-hooks.ts";
import { callRules, checkArgument, is, knownOptions, type CallOptions } from "../arguments/options.ts";
import { CachedList } from "../cache/cached-list.ts";
import type { ListSource, Reading } from "../cache/list-source.ts";
import { SharedLists } from "../cache/shared-lists.ts";
import { invalid } from "../error.ts";
import type { ReadOptions } from "../transport/reads.ts";
import { sharedMemory } from "../transport/shared-memory.ts";
import type { Transport } from "../transport/transport.ts";
import { readRange } from "./listing.ts";
import { nameInMap, type Entry } from "./value.ts";

export interface CachedOptions extends CallOptions {
  /** How long the keys are used before they are read again, in seconds. Default: 30. */
  readonly maxAge?: number | undefined;
}

const cachedRules = { ...callRules, maxAge: is.number(0) };

/** Also copies the bytes. A caller may wipe a secret after its use, or transfer the buffer to a stream. */
const copyOf = (entry: Entry): Entry =>
  Object.assign(Object.create(Reflect.getPrototypeOf(entry)) as Entry, entry, {
    bytes: entry.bytes.slice(),
    keyBytes: entry.keyBytes.slice(),
  });

/**
 * Refuses a key without the prefix. A flag with that mistake would silently keep its default.
 * All callers share the entries, so the map returns copies. It makes each on demand, because most calls read few keys.
 */
class PrefixMap extends Map<string, Entry> {
  readonly #prefix: string;

  constructor(prefix: string, entries: readonly Entry[]) {
    super(entries.map((entry) => [nameInMap(entry), entry]));
    this.#prefix = prefix;
  }

  override get(key: string): Entry | undefined {
    checkArgument("get: the key", key, is.string);
    if (!key.startsWith(this.#prefix))
      throw invalid(`cached keys have their prefix: pass ${JSON.stringify(this.#prefix + key)}`);
    const entry = super.get(key);
    return entry === undefined ? undefined : copyOf(entry);
  }

  override has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  override *entries(): MapIterator<[string, Entry]> {
    for (const [key, entry] of super.entries()) yield [key, copyOf(entry)];
  }

  override *values(): MapIterator<Entry> {
    for (const entry of super.values()) yield copyOf(entry);
  }

  override [Symbol.iterator](): MapIterator<[string, Entry]> {
    return this.entries();
  }

  override forEach(visit: (entry: Entry, key: string, map: Map<string, Entry>) => void, self?: unknown): void {
    for (const [key, entry] of this) visit.call(self, entry, key, this);
  }
}

function consistencyOf({ acceptedAgeMs, isFallback }: Reading): ReadOptions {
  if (acceptedAgeMs !== undefined) return { consistency: "local", maxAge: acceptedAgeMs / 1000 };
  return isFallback === true ? { consistency: "local" } : {};
}

const keysOf = (prefix: string): ListSource<Entry> => ({
  identity: prefix,
  subject: `the keys with the prefix ${JSON.stringify(prefix)}`,
  hasNamedConsistency: false,
  // Keys can be secrets. A client that is refused must not get them again whenever Synod is slow.
  forgetsAfter: ["unauthorized", "forbidden", "prefix-moved", "namespace-deleted"],
  async lookUp(transport, reading) {
    const { lifetime, signal } = reading;
    const options = { ...consistencyOf(reading), lifetime, signal };
    const { entries, revision } = await readRange(transport, { prefix }, options);
    return { items: entries, revision };
  },
});

class KeyMemory {
  readonly epoch = testEpoch();
  readonly lists = new SharedLists<Entry>();
}

export class KeyCache {
  readonly #transport: Transport;
  #memory: KeyMemory | null = null;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  async read(prefix: string, given: CachedOptions | undefined): Promise<ReadonlyMap<string, Entry>> {
    checkArgument("cached: the prefix", prefix, is.string);
    const { maxAge = 30, signal } = knownOptions("cached", given, cachedRules);
    signal?.throwIfAborted();
    this.#transport.lifetime.throwIfClosed();

    if (this.#memory?.epoch !== testEpoch()) this.#memory = sharedMemory(this.#transport, KeyMemory);
    const list = this.#memory.lists.share(new CachedList(keysOf(prefix), maxAge * 1000));
    // Each caller gets a map of its own, so that one visitor's change of it reaches no other.
    return new PrefixMap(prefix, await list.currentInCrowd(this.#transport, signal));
  }
}
