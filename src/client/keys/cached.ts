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
import type { Entry } from "./value.ts";

export interface CachedOptions extends CallOptions {
  /** How long the keys are used before they are read again, in seconds. Default: 30. */
  readonly maxAge?: number | undefined;
}

const cachedRules = { ...callRules, maxAge: is.number(0) };

/** Refuses a key without the prefix. A flag with that mistake would silently keep its default. */
class PrefixMap extends Map<string, Entry> {
  readonly #prefix: string;

  constructor(prefix: string, entries: readonly Entry[]) {
    super(entries.map((entry) => [entry.key, entry]));
    this.#prefix = prefix;
  }

  override get(key: string): Entry | undefined {
    checkArgument("get: the key", key, is.string);
    if (key.startsWith(this.#prefix)) return super.get(key);
    throw invalid(`cached keys have their prefix: pass ${JSON.stringify(this.#prefix + key)}`);
  }

  override has(key: string): boolean {
    return this.get(key) !== undefined;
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
