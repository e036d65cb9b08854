/**
 * A source of random numbers. A test can pass a source with a fixed seed, so that it gets the same numbers each time.
 */
export interface Random {
  /** Returns a number that is at least 0 and less than 1, like `Math.random()`. */
  next(): number;
}

/** Seeded generator (sfc32, 128 bits of state). The same seed gives the same sequence on every machine. */
export function seededRandom(seed: number): Random {
  let a = 0x9e3779b9;
  let b = 0x243f6a88;
  let c = 0xb7e15162 ^ Math.floor(seed / 2 ** 32);
  let d = seed >>> 0;
  const draw = (): number => {
    const t = (((a + b) | 0) + d) | 0;
    d = (d + 1) | 0;
    a = b ^ (b >>> 9);
    b = (c + (c << 3)) | 0;
    c = (c << 21) | (c >>> 11);
    c = (c + t) | 0;
    return t >>> 0;
  };
  for (let i = 0; i < 15; i += 1) draw();
  return { next: () => draw() / 2 ** 32 };
}

/** A whole number from `low` to `high`, both included. */
export const integerBetween = (random: Random, low: number, high: number): number =>
  low + Math.floor(random.next() * (high - low + 1));

/** 128 random bits as 26 characters: a unique identity. */
export function randomIdentity(random: Random): string {
  // Builds the string once from all codes, because appending each character would allocate 26 strings.
  const codes: number[] = [];
  for (let i = 0; i < 26; i += 1)
    codes.push("0123456789abcdefghjkmnpqrstvwxyz".charCodeAt(integerBetween(random, 0, 31)));
  return String.fromCharCode(...codes);
}
