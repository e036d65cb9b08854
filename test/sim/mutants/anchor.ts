/**
 * Finds the code that a mutant replaces. Code is compared token by token: line breaks, indentation, comments and trailing
 * commas may differ, so that formatting a file breaks no mutant. Pure.
 */

export interface Span {
  readonly start: number;
  readonly end: number;
}

interface Token extends Span {
  readonly text: string;
}

/** Comments and white space; a string without line breaks; a word; any other single character. */
const parts = /\/\/[^\n]*|\/\*[^]*?\*\/|\s+|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|[\w$#]+|[^]/g;

const isSkipped = (text: string): boolean => text.trim() === "" || text.startsWith("//") || text.startsWith("/*");

function tokensOf(code: string): readonly Token[] {
  const all = [...code.matchAll(parts)]
    .map(({ 0: text, index }) => ({ text, start: index, end: index + text.length }))
    .filter(({ text }) => !isSkipped(text));
  return all.filter(({ text }, at) => text !== "," || !/^[)\]}]$/.test(all[at + 1]?.text ?? ""));
}

/** All exact occurrences of the code. If there are none, the occurrences that differ only in formatting. */
export function placesOf(code: string, source: string): readonly Span[] {
  const wanted = tokensOf(code);
  const [first] = wanted;
  if (first === undefined) return [];
  const exact: Span[] = [];
  for (let at = source.indexOf(code); at !== -1; at = source.indexOf(code, at + code.length)) {
    exact.push({ start: at, end: at + code.length });
  }
  if (exact.length > 0) return exact;
  if (!wanted.every(({ text }) => source.includes(text))) return [];
  const there = tokensOf(source);
  const found: Span[] = [];
  for (const [at, { text, start }] of there.entries()) {
    const last = there[at + wanted.length - 1];
    if (text !== first.text || last === undefined) continue;
    if (wanted.every((token, index) => there[at + index]?.text === token.text)) found.push({ start, end: last.end });
  }
  return found;
}
