/** The cached lists that all objects of a client use together. In a Worker, so do equal clients of other requests. */
import { Lru } from "../../support/memory/lru.ts";
import type { CachedList } from "./cached-list.ts";

/** The most lists that are shared. */
const mostLists = 256;

export class SharedLists<Item> {
  readonly #lists = new Lru<CachedList<Item>>(mostLists);

  /** @returns the shared list for the same lookup. If there is none, `own` becomes that list. */
  share(own: CachedList<Item>): CachedList<Item> {
    const list = this.#lists.get(own.key) ?? own;
    list.isShared = true;
    this.#lists.set(own.key, list);
    return list;
  }
}
