/**
 * Ranks the sections of the manual for questions such as "how do I retry a failed job?". VitePress sends the functions
 * of `miniSearch` to the browser as text, so they must not use anything outside of their own bodies.
 */
import type { DefaultTheme } from "vitepress";

/** Leaves out the words that any question has, and gives "retry", "retries" and "retried" one form. */
function processTerm(term: string): string | null {
  const fillers = `a about an and are at be by can could do does for from happen happens have i if in into is it its me
    much my of on or our s should so that the there this to use using want we what when where which will with you your how`;
  const word = term.toLowerCase();
  if (fillers.split(/\s+/).includes(word)) return null;
  // The operating system is not the window of a rate limit.
  if (word === "windows") return word;
  return word
    .replace(/(?<=..)ie[sd]$/, "y")
    .replace(/(?<=..[^su])s$/, "")
    .replace(/(?<=...)(ing|ed)$|(?<=.....)(ment|ion|al)$/, "")
    .replace(/(?<=...)e$/, "")
    .replace(/(?<=..)([a-z])\1$/, "$1");
}

/** Splits a question into words, and replaces common expressions with the manual's terms. */
function tokenize(question: string): string[] {
  const terms = [
    [/\bback(ing)? up\b/, "backup"],
    [/\b(go(es)?|is|are) down\b/, "down outage fails"],
    [/\bdelay(ed)?\b/, "delay later"],
    [/\bin (\d+|an?) (second|minute|hour|day|week)s?\b/, "delay later"],
    [/\bttl\b/, "ttl expire"],
    [/\bstuck\b/, "stuck waits"],
    [/\bauthenticat\w+/, "require token"],
    [/\b(every (night|day)|nightly|daily)\b/, "schedule day"],
    [/\benv(ironment)? var\w*/, "settings variables"],
    [/\bhow (big|large)\b/, "maximum size limits"],
    [/(?<!grafana )\b(dashboard|g?ui)\b/, "web console"],
    [/\blocally\b/, "getting started"],
    [/\btransactions?\b/, "transaction together"],
    [/\bproduction.ready\b|\bready for production\b/, "was not tested"],
    [/\bmax\b/, "maximum"],
  ] as const;
  const text = terms.reduce((rest, [expression, term]) => rest.replace(expression, term), question.toLowerCase());
  return text.match(/[\p{L}\p{N}]+/gu) ?? [];
}

/** Guides come first, then the reference, then the generated reference, and last the history and the internals. */
function boostDocument(id: string, term: string, section?: Record<string, unknown>): number {
  const weights = [
    [/CHANGELOG|SPEC|\/internals\//, 0.25],
    [/\/reference\/(library|api)|\/upgrading.*\d|ARCHITECTURE|\/examples\//, 0.4],
    [/\/reference\/(?!limits|settings)|CONTRIBUTING/, 0.6],
  ] as const;
  const beginsPage = (section?.["titles"] as readonly string[] | undefined)?.length === 0;
  const namesPage = id.includes(`/${term}`) && term.length > 2;
  return (weights.find(([pattern]) => pattern.test(id))?.[1] ?? 1) * (beginsPage ? 1.3 : 1) * (namesPage ? 1.4 : 1);
}

export const search: DefaultTheme.LocalSearchOptions = {
  // Code is indexed as plain text, because colouring all of it would delay the start.
  _render: (text, page, markdown) =>
    page.relativePath.startsWith("source/") ? "" : markdown.render(text.replaceAll(/^( *```)\w.*$/gm, "$1"), page),
  miniSearch: {
    options: { processTerm },
    searchOptions: {
      boost: { title: 2, titles: 1, text: 1.5 },
      boostDocument,
      tokenize,
      // These verbs say little about the subject of a question.
      boostTerm: (term) => (/^(add|chang|get|mak|run|see|send|set|work)$/.test(term) ? 0.4 : 1),
      // Only the last word can be unfinished.
      prefix: (_term, at, terms) => at === terms.length - 1,
      fuzzy: (term) => (term.length > 5 ? 1 : false),
      weights: { prefix: 0.05, fuzzy: 0.05 },
    },
  },
};
