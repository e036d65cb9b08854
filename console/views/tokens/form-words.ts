/** The server's refusals name places in the request's JSON. This names the fields of the token's form instead. Pure. */
import { capitalized } from "../../state/format.ts";

const replacements: readonly (readonly [RegExp, (found: string, ...groups: string[]) => string])[] = [
  [/^rules\[(\d+)\]\.(\w+)(?:\[\d+\])?:/, (_, at, field) => `rule ${Number(at) + 1}: ${field}`],
  [/^rules\[(\d+)\]:/, (_, at) => `rule ${Number(at) + 1}:`],
  [/(?<=^rule \d+: )ns must be a namespace/, () => "the namespace must be a name of a-z, 0-9 and inner hyphens"],
  [/(?<=^rule \d+: )ns\b/, () => "the namespace"],
  [/(?<=^rule \d+: )prefix\b/, () => "the prefix"],
  [/^name:/, () => "the name"],
  [/^expires:|(?<=: )expires(?= must)/, () => "the expiry"],
];

/** @param rules as they were sent. A refusal quotes the one that exceeds the user's own token. */
export function inFormWords(message: string, rules: readonly object[]): string {
  const [quoted] = /(?<=do not cover )\{.*\}$/s.exec(message) ?? [];
  if (quoted !== undefined) {
    const beyond = JSON.parse(quoted) as Readonly<Record<string, unknown>>;
    const isSame = ([name, value]: readonly [string, unknown]): boolean => String(beyond[name]) === String(value);
    const at = rules.findIndex(
      (rule) => Object.keys(rule).length === Object.keys(beyond).length && Object.entries(rule).every(isSame),
    );
    if (at >= 0) return `Your own token cannot pass on all that rule ${at + 1} allows`;
  }
  return capitalized(replacements.reduce((text, [pattern, words]) => text.replace(pattern, words), message));
}
