/** The rules of an API token. Rules never deny: a request passes if some rule allows each name that it uses. Pure. */
import { namespacePattern } from "../support/names/namespace.ts";

/** The verbs of each kind of resource. */
export const verbs = {
  keys: ["read", "write"],
  /** Locks and elections. */
  locks: ["read", "write"],
  decisions: ["read", "write"],
  /** `check` lets Synod call the address of a health check. */
  services: ["read", "write", "check"],
  /** Consul's user events. */
  events: ["read", "write"],
  /** Queues, workflows and schedules, each by its name. `push` lets Synod send jobs to a URL. */
  jobs: ["read", "add", "work", "manage", "push"],
  /** Rate limits. `write` takes permits. Only `reset` can lift a limit. */
  limits: ["read", "write", "reset"],
  /** The namespace as a whole: its status, and the compaction of its history. */
  store: ["read", "write"],
  tokens: ["read", "write"],
  /** Procedures that read, replace or move a whole namespace, or set its quota. No other permission includes them. */
  operator: ["backup", "restore", "regions", "quota"],
} as const;

export type Kind = keyof typeof verbs;
export type Verb<Of extends Kind = Kind> = (typeof verbs)[Of][number];

/** A kind with one of its verbs, such as `keys:read`. */
export type Action = { [Of in Kind]: `${Of}:${Verb<Of>}` }[Kind];

export const kinds = Object.keys(verbs) as readonly Kind[];

export const kindOf = (action: Action): Kind => action.slice(0, action.indexOf(":")) as Kind;
export const verbOf = (action: Action): Verb => action.slice(action.indexOf(":") + 1) as Verb;

/** The resources of these kinds have no names, so a rule always covers the whole kind. */
export const isUnnamed = (kind: Kind): boolean => kind === "store" || kind === "tokens" || kind === "operator";

export interface Rule {
  /** A namespace, or a pattern that ends in `*`. */
  readonly ns: string;
  readonly on: Kind;
  /** One resource. Without `name` and `prefix`, the rule covers all resources of its kind. */
  readonly name?: string;
  /** All resources whose names begin with the UTF-8 bytes of this text. */
  readonly prefix?: string;
  readonly may: readonly Verb[];
}

export const isPattern = (ns: string): boolean => ns.endsWith("*");

/**
 * True if `ns` covers a namespace, or all namespaces of another pattern. No pattern covers Synod's own namespaces, whose
 * names begin with an underscore.
 */
export const coversNamespace = (ns: string, other: string): boolean =>
  !other.startsWith("_") && (isPattern(ns) ? other.startsWith(ns.slice(0, -1)) : ns === other);

/** What a rule allows. `decisions:write` includes reading, because proposing a value returns the decided value. */
export function actionsOf({ on, may }: Rule): readonly Action[] {
  const actions = may.map((verb) => `${on}:${verb}` as Action);
  return actions.includes("decisions:write") ? [...actions, "decisions:read"] : actions;
}

const namespaceOrPattern = new RegExp(`^(${namespacePattern}|([a-z0-9][a-z0-9-]{0,62})?[*])$`);

/** @returns why a rule is invalid, or null. */
export function faultOfRule({ ns, on, name, prefix, may }: Rule): string | null {
  const known: readonly Verb[] = verbs[on];
  const unknown = may.find((verb) => !known.includes(verb));
  if (!namespaceOrPattern.test(ns)) return "ns must be a namespace, or the beginning of one followed by *";
  if (may.length === 0) return "may must have at least one verb";
  if (unknown !== undefined) return `${on} has the verbs ${known.join(", ")}, not ${unknown}`;
  if (name !== undefined && prefix !== undefined) return "a rule has a name or a prefix, not both";
  const text = name ?? prefix;
  if (text === undefined) return null;
  if (isUnnamed(on)) return `a rule on ${on} has no name or prefix`;
  // An empty text is usually an unset variable, and an empty prefix would allow everything.
  if (text === "") return "a name or a prefix must not be empty: leave it out to cover everything";
  return text.isWellFormed() ? null : "a name or a prefix must be valid Unicode";
}
