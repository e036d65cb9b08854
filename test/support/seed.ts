/** The first seed of the random tests. It is fixed, so that equal files get equal tests. `.ci/search` sets a fresh one. */
const text = process.env["SYNOD_SEED"] ?? "1";
if (!/^\d{1,9}$/.test(text)) throw new Error(`SYNOD_SEED must be a whole number with up to nine digits, not "${text}"`);

export const firstSeed: number = Number(text);
