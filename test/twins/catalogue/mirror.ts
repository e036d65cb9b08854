/** Twins of the library's live copy of a prefix. */
import type { Twin } from "../twin.ts";

const shared = {
  area: "library",
  rule: "G64",
  file: "src/client/keys/mirror.ts",
  check: "test/unit/client/mirror.test.ts",
  expected: /\[G64\]/,
} as const;

export const mirrorTwins: readonly Twin[] = [
  {
    ...shared,
    name: "mirrors-half-a-revision",
    wrong: "A mirror applies each part of a split revision at once.",
    find: 'place.includes(".") ? undefined : this.#advance(pending, Number(place) - 1)',
    replace: "this.#advance(pending, Number.parseInt(place, 10) - 1)",
  },
  {
    ...shared,
    name: "confirms-a-mirror-that-is-behind",
    wrong: "A mirror counts as confirmed before it has reached the newest revision.",
    find: "this.#newest !== null && revision >= this.#newest.revision",
    replace: "this.#newest !== null",
  },
];
