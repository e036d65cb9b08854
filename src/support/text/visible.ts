/** Escapes the characters of users' text that are invisible, or that change the direction of the text. Pure. */

/**
 * Control characters, line separators, and all that Unicode lets a font leave out. Joiners and variation selectors
 * stay where they shape a letter or an emoji: after a character that is not ASCII, and in a keycap.
 */
const hidden =
  /(?!(?<=[^\0-\x7f])(?:\u200c|\u200d|\ufe0e|\ufe0f)|\ufe0f\u20e3)[\p{Cc}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]/gu;

/** The form `\u202e`, which is also valid in a string of JSON. */
const escaped = (character: string): string =>
  character.replaceAll(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** For names and other text of one line. */
export const visible = (text: string): string => text.replaceAll(hidden, escaped);

/** Like `visible`, but keeps line breaks and tabs. */
export const visibleLines = (text: string): string =>
  text.replaceAll(hidden, (character, at: number) =>
    character === "\n" || character === "\t" || text.startsWith("\r\n", at) ? character : escaped(character),
  );
