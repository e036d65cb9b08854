/** Two multiplicative 32-bit hashes. They detect accidental differences, not attacks. */
export class Hash {
  #low = 0x811c9dc5;
  #high = 0x41c6ce57;

  /** Lengths and types are hashed, too, so that different lists of parts give different input. */
  add(...parts: readonly (string | number)[]): void {
    this.#word(parts.length);
    for (const part of parts) {
      const text = String(part);
      this.#word(typeof part === "string" ? text.length : -text.length);
      for (let at = 0; at < text.length; at += 1) this.#word(text.charCodeAt(at));
    }
  }

  hex(): string {
    const mixed = [this.#low ^ (this.#high >>> 15), this.#high ^ (this.#low >>> 13)];
    return mixed.map((half) => (half >>> 0).toString(16).padStart(8, "0")).join("");
  }

  #word(word: number): void {
    this.#low = Math.imul(this.#low ^ word, 0x01000193);
    this.#high = Math.imul(this.#high ^ word, 0x5f356495) ^ (this.#high >>> 16);
  }
}
