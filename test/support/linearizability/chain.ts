/**
 * A doubly linked list of the numbers below `size`. Removed numbers can be reinserted in reverse order ("dancing
 * links"), so the search in `check.ts` backtracks in constant time. `END` follows the last number.
 */
export const END = -1;

export class Chain {
  /** Index 0 is the sentinel before the first and after the last number. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;

  constructor(size: number) {
    this.#next = Int32Array.from({ length: size + 1 }, (_, place) => (place === size ? 0 : place + 1));
    this.#previous = Int32Array.from({ length: size + 1 }, (_, place) => (place === 0 ? size : place - 1));
  }

  get first(): number {
    return this.after(END);
  }

  /** The successor of a number that is in the list. */
  after(number: number): number {
    return (this.#next[number + 1] ?? 0) - 1;
  }

  take(number: number): void {
    const [before, after] = this.#around(number);
    this.#next[before] = after;
    this.#previous[after] = before;
  }

  /** Reinserts the most recently removed number. Only that number still has valid neighbours. */
  putBack(number: number): void {
    const [before, after] = this.#around(number);
    this.#next[before] = number + 1;
    this.#previous[after] = number + 1;
  }

  #around(number: number): [number, number] {
    return [this.#previous[number + 1] ?? 0, this.#next[number + 1] ?? 0];
  }
}
