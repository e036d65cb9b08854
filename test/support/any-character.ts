/** Like fast-check's unit `binary`, which first builds a table of all 1.1 million characters. That takes seconds. */
import * as fc from "fast-check";

const [firstSurrogate, surrogates, characters] = [0xd800, 0x800, 0x110000];

/** Any Unicode character. */
export const anyCharacter: fc.Arbitrary<string> = fc.nat(characters - surrogates - 1).map(
  (index) => String.fromCodePoint(index < firstSurrogate ? index : index + surrogates),
  // With the inverse, fast-check also tries texts such as `__proto__`.
  (character) => {
    const code = typeof character === "string" && /^.$/su.test(character) ? character.codePointAt(0) : undefined;
    if (code === undefined) throw new Error("not one character");
    return code < firstSurrogate ? code : code - surrogates;
  },
);
