/** Two multiplicative 32-bit hashes. They detect accidental differences, not attacks. */
export class Hash {
  #low = 0x811c9dc5;
  #high = 0x41c6ce57;

  /** Adds parts to the hash, with their lengths and types, so that `("ab", "c")` differs from `("a", "bc")`. */
  add(...parts: readonly (string | number)[]): void {
    this.#word(parts.length);
    for (const part of parts) {
      const text = String(part);
      this.#word(typeof part === "string" ? text.length : -text.length);
      this.#text(text);
    }
  }

  hex(): string {
    return this.shortHex() + hexOf(this.#high ^ (this.#low >>> 13));
  }

  /** The first 8 digits of `hex`. */
  shortHex(): string {
    return hexOf(this.short());
  }

  /** The 32 bits of `shortHex`. */
  short(): number {
    return this.#low ^ (this.#high >>> 15);
  }

  #word(word: number): void {
    this.#low = nextLow(this.#low, word);
    this.#high = nextHigh(this.#high, word);
  }

  /** Uses local variables for speed, because the engine stores 32-bit numbers in fields as floating point. */
  #text(text: string): void {
    let low = this.#low | 0;
    let high = this.#high | 0;
    for (let at = 0; at < text.length; at += 1) {
      const word = text.charCodeAt(at);
      low = nextLow(low, word);
      high = nextHigh(high, word);
    }
    this.#low = low;
    this.#high = high;
  }
}

/** Two halves, because the engine is slow to print a number above 2^31. */
const hexOf = (word: number): string =>
  (0x10000 | (word >>> 16)).toString(16).slice(1) + (0x10000 | (word & 0xffff)).toString(16).slice(1);
const nextLow = (low: number, word: number): number => Math.imul(low ^ word, 0x01000193);
const nextHigh = (high: number, word: number): number => Math.imul(high ^ word, 0x5f356495) ^ (high >>> 16);
