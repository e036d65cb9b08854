/** Random rules of an API token, and what they allow according to the manual. It uses none of Synod's own checks. */
import { verbs, type Action, type Kind, type Rule } from "../../../../src/tokens/rules.ts";
import type { RandomStream } from "../../../support/random-stream.ts";

/** The kinds whose rules have names. Each seed concentrates on one of them. */
export const subjects = ["keys", "locks", "jobs", "services", "events", "decisions", "limits"] as const;
export type Subject = (typeof subjects)[number];

/** Both namespaces have a resource of each kind under these names. */
export const sharedNames = ["a", "a-1", "b", "b-1"] as const;
/** The second namespace has these under another name, if no rule covers them. */
export const privateNames = ["a-2", "b-2"] as const;
/** Keys that hold integers. */
export const counterNames = ["a-n", "b-n"] as const;
export const allNames: readonly string[] = [...sharedNames, ...privateNames];

const scopes: readonly Pick<Rule, "name" | "prefix">[] = [
  ...sharedNames.map((name) => ({ name })),
  ...["a", "a", "a-", "b", "b", "b-"].map((prefix) => ({ prefix })),
  {},
  {},
];

export function randomRules(random: RandomStream, subject: Subject): readonly Rule[] {
  const ruleOn = (on: Kind): Rule => {
    const some = random.some<Rule["may"][number]>(verbs[on], 0.55);
    const may = some.length > 0 ? some : [random.pick<Rule["may"][number]>(verbs[on])];
    return { ns: random.pick(["n", "n", "n*"]), on, may, ...(on === "store" ? {} : random.pick(scopes)) };
  };
  const kinds = [subject, subject, ...random.some([subject, ...subjects, "store"] as const, 0.4)];
  return kinds.map(ruleOn);
}

export class Grants {
  readonly rules: readonly Rule[];

  constructor(rules: readonly Rule[]) {
    // These must allow nothing here.
    const elsewhere = subjects.map((on): Rule => ({ ns: "n2", on, may: verbs[on] }));
    this.rules = [...rules, ...elsewhere];
  }

  /** @param name null for all names. @returns true if the token may do one of the actions. */
  may(name: string | null, ...actions: readonly Action[]): boolean {
    const coversName = (rule: Rule): boolean =>
      rule.name === undefined ? (name ?? "").startsWith(rule.prefix ?? "") : rule.name === name;
    return this.rules.some(
      (rule) =>
        rule.ns !== "n2" &&
        coversName(rule) &&
        rule.may.some((verb) => actions.includes(`${rule.on}:${verb}` as Action)),
    );
  }

  /** True if a rule of this kind covers the name, with any verb. */
  covers(on: Subject, name: string): boolean {
    return this.may(name, ...verbs[on].map((verb) => `${on}:${verb}` as Action));
  }
}
