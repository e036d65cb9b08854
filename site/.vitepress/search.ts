/**
 * Ranks the sections of the manual for questions such as "how do I retry a failed job?". VitePress sends the functions
 * of `miniSearch` to the browser as text, so they must not use anything outside of their own bodies.
 */
import type { DefaultTheme } from "vitepress";

/** Leaves out the words that any question has. Gives one form to "retry", "retries" and "retried", and to synonyms. */
function processTerm(term: string): string | null {
  const fillers = `a about an and are at be by can could do does for from happen happens have how i if in into is it its me
    mean means much my of on or our s should so that the there this to use using want we what when where whether which
    will with you your`;
  const word = term.toLowerCase();
  if (fillers.split(/\s+/).includes(word)) return null;
  // These are an operating system and a member of a decision, and not plurals.
  if (word === "windows" || word === "yours") return word;
  const synonyms = { gui: "ui", kept: "keep", max: "maximum" };
  return (new Map(Object.entries(synonyms)).get(word) ?? word)
    .replace(/^(big|larg)(e|g?er|g?est)?$/, "size")
    .replace(/(?<=....)(?<!p)ly$/, "")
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
    [/\bin (\d+|an?) (second|minute|hour|day|week)s?\b/, "delay later"],
    [/\b(every (night|day)|nightly|daily)\b/, "schedule day"],
    [/\bpassword\b/, "authentication token"],
    [/\bmvcc\b/, "old versions key"],
    [/\breconfiguration\b|\bmembership change\b/, "changing regions"],
    [/\bmulti.?tenan\w+( isolation)?/, "namespace tenant independent"],
    [/\b(cluster|synod) is (healthy|up)\b/, "uptime monitor"],
    [/\b(sliding|fixed) window\b|\btoken bucket\b/g, "permit interval"],
    [/\bchange the port\b/, "another port"],
    [/\bduplicate webhooks?\b/, "webhook once"],
    [/\benv vars?\b/, "environment variables"],
    [/\bproduction.ready\b|\bready for production\b/, "was not tested"],
  ] as const;
  const text = terms.reduce((rest, [expression, term]) => rest.replace(expression, term), question.toLowerCase());
  return text.match(/[\p{L}\p{N}]+/gu) ?? [];
}

/** Guides come first, and references without a guide. Other references follow, and last the history and the internals. */
function boostDocument(id: string, term: string, section?: Record<string, unknown>): number {
  const weights = [
    [/CHANGELOG|SPEC|\/internals\/|^\/test\//, 0.25],
    [/ARCHITECTURE|\/examples\//, 0.4],
    [/\/reference\/(etcd|consul|dns)/, 0.7],
    [/\/reference\/(?!guarantees-and-limits|worker-and-settings)|CONTRIBUTING/, 0.5],
  ] as const;
  const beginsPage = (section?.["titles"] as readonly string[] | undefined)?.length === 0;
  const namesPage = id.replace(/#.*/, "").replace("-and-", "/").includes(`/${term}`) && term.length > 2;
  return (weights.find(([pattern]) => pattern.test(id))?.[1] ?? 1) * (beginsPage ? 1.3 : 1) * (namesPage ? 1.4 : 1);
}

export const search: DefaultTheme.LocalSearchOptions = {
  // Code is indexed as plain text, because colouring all of it would delay the start.
  _render: (text, page, markdown) =>
    page.relativePath.startsWith("source/") ? "" : markdown.render(text.replaceAll(/^( *```)\w.*$/gm, "$1"), page),
  miniSearch: {
    options: { processTerm },
    searchOptions: {
      boost: { title: 1.4, titles: 1.4, text: 1 },
      boostDocument,
      tokenize,
      // These words say little about the subject of a question.
      boostTerm: (term) => (/^(add|get|mak|many|request|run|see|send|set|show|view|work)$/.test(term) ? 0.4 : 1),
      // Only the last word can be unfinished.
      prefix: (_term, at, terms) => at === terms.length - 1,
      fuzzy: (term) => (term.length > 5 ? 1 : false),
      weights: { prefix: 0.05, fuzzy: 0.05 },
    },
  },
};
