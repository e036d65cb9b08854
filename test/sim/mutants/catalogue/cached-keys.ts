/** Mutants of `synod.cached`. Crowds of a Worker's visitors with several API tokens catch them. */
import type { Mutant } from "../mutant.ts";

const mutants: readonly Omit<Mutant, "area" | "rule" | "check">[] = [
  {
    name: "shares-cached-keys-between-tokens",
    wrong: "A client gets the keys that another API token has read.",
    file: "src/client/transport/transport.ts",
    find: "[this.#base, this.#prefix, this.#headers]",
    replace: "[this.#base, this.#prefix]",
    expected: /the value of another caller/,
  },
  {
    name: "shares-the-bytes-of-cached-keys",
    wrong: "A visitor who wipes a value wipes it for all visitors of the isolate.",
    file: "src/client/keys/cached.ts",
    find: "bytes: entry.bytes.slice()",
    replace: "bytes: entry.bytes",
    expected: /the value of another caller/,
  },
  {
    name: "keeps-cached-keys-after-a-refusal",
    wrong: "A revoked API token gets the last keys again whenever Synod is slow.",
    file: "src/client/keys/cached.ts",
    find: '["unauthorized", "forbidden",',
    replace: "[",
    expected: /keys after a refusal/,
  },
  {
    name: "refreshes-cached-keys-for-each-visitor",
    wrong: "Each visitor of a crowd reads the expired keys again.",
    file: "src/client/keys/cached.ts",
    find: "list.currentInCrowd(",
    replace: "list.current(",
    expected: /a crowd has caused several reads/,
  },
];

export const cachedKeys: readonly Mutant[] = mutants.map((mutant) => ({
  ...mutant,
  area: "library",
  rule: "G74",
  check: "test/sim/property/cached-keys.test.ts",
}));
