/**
 * Finds the links and pointers that lead nowhere for a reader who has only the installed package. Synod has no website,
 * so a page cannot link to a file that stays in the repository. It names that file's path, in a line that says "repository".
 */
import { posix } from "node:path";

/** A heading's anchor as GitHub makes it. */
const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/\]\([^)]*\)/g, "")
    .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");

const withoutCode = (text: string): string => text.replaceAll(/^ *```[^]*?^ *```$/gm, "");

export const anchorsIn = (page: string): readonly string[] =>
  [...withoutCode(page).matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) => anchorOf(heading));

/** A link or an image: inline, as a definition, or as HTML. */
const link = /(?:\]\(|^\[[^\]\n]+\]: +|<(?:a|img) [^>]*?(?:href|src)=")(?!\w+:)([^)"\s]+)/gm;

export const linksIn = (page: string): readonly string[] =>
  [
    ...withoutCode(page)
      .replaceAll(/`[^`\n]*`/g, "")
      .matchAll(link),
  ].map(([, target = ""]) => target);

/** A path such as `docs/guides/client.md`, with an anchor after it, or after a heading as in `See "Retries" in docs/...`. */
const pointer =
  /(?:(?<=[Ss]ee )\\?"([^"\\\n]+)\\?" in [^"\n]*?)?(?<![\w/-])(docs\/[\w/.-]+?\.md|(?:SPEC|ARCHITECTURE|CONTRIBUTING|CHANGELOG|SECURITY)\.md)(#[\w-]+)?/g;

/** @returns paths from the root, each with its anchor. */
export const pointersIn = (text: string): readonly string[] =>
  [...text.matchAll(pointer)].map(([, heading, page = "", fragment = ""]) =>
    heading === undefined ? page + fragment : `${page}#${anchorOf(heading)}`,
  );

/** No check can follow these, so they must be paths. */
const vaguePointer = /\bmanual's[\s*]+(?:page|guide)[\s*]+(?:on|to)[\s*]+\w+/g;

/**
 * @param paths all files of the package.
 * @returns a line for each dead end.
 */
export function deadEnds(paths: readonly string[], read: (path: string) => string): readonly string[] {
  function exists(target: string): boolean {
    const [path = "", anchor] = target.split("#");
    if (anchor !== undefined) return paths.includes(path) && anchorsIn(read(path)).includes(anchor);
    return paths.some((one) => one === path || one.startsWith(posix.join(path, "/")));
  }

  function deadEndsOf(path: string): readonly string[] {
    // The bundler breaks long strings with a backslash.
    const text = read(path).replaceAll("\\\n", "");
    const isPage = path.endsWith(".md");
    const links = (isPage || /\.d\.c?ts$/.test(path) ? linksIn(text) : []).map((one) =>
      one.startsWith("#") ? path + one : posix.join(posix.dirname(path), one),
    );
    const pointers = pointersIn(isPage ? text.replaceAll(/^.*\brepository\b.*$/gm, "") : text);
    return [...[...links, ...pointers].filter((one) => !exists(one)), ...(text.match(vaguePointer) ?? [])];
  }

  return paths
    .filter((path) => !path.endsWith(".png"))
    .flatMap((path) => deadEndsOf(path).map((one) => `${path}: ${one}`));
}
