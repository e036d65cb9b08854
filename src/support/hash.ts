/** Two multiplicative 32-bit hashes. They detect accidental differences, not attacks. */
export class Hash {
  #low = 0x811c9dc5;
  #high = 0x41c6ce57;

  /** Adds parts to the hash, with their lengths and types, so that `("ab", "c")` differs from `("a", "bc")`. */
  add(...parts: readonly (string | number)[]): void {
    // Local variables are faster, because the engine stores 32-bit numbers in fields as floating point.
    let low = nextLow(this.#low, parts.length);
    let high = nextHigh(this.#high, parts.length);
    for (const part of parts) {
      const text = typeof part === "string" ? part : String(part);
      const length = typeof part === "string" ? text.length : -text.length;
      low = nextLow(low, length);
      high = nextHigh(high, length);
      for (let at = 0; at < text.length; at += 1) {
        const word = text.charCodeAt(at);
        low = nextLow(low, word);
        high = nextHigh(high, word);
      }
    }
    this.#low = low;
    this.#high = high;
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
}

const hexOfByte = /* @__PURE__ */ Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));
/** Uses a table, because `toString(16)` is slow, and a list of decisions needs a checksum for each row. */
const hexOf = (word: number): string =>
  `${hexOfByte[word >>> 24]}${hexOfByte[(word >>> 16) & 255]}${hexOfByte[(word >>> 8) & 255]}${hexOfByte[word & 255]}`;
const nextLow = (low: number, word: number): number => Math.imul(low ^ word, 0x01000193);
const nextHigh = (high: number, word: number): number => Math.imul(high ^ word, 0x5f356495) ^ (high >>> 16);
