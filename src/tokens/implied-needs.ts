/**
 * Decides whether a permission check that a request has passed also covers a message that its handler sends. Pure.
 *
 * The problem: a handler often has to read more than the token's rules allow. For example, a worker's token may only
 * work on a queue, but the handler must read that queue's jobs. So a route's declared needs, once checked, imply some
 * further needs. `replica-client/stages/authorize.ts` compares only the remaining ones with the token's rules (Z2).
 *
 * A "need" is one permission that a request requires. Most name an action, such as `keys:read`, which consists of a kind
 * (`keys`) and a verb (`read`). These types of need matter here, and `needs.ts` has the others:
 *
 *     span        the action on every name in a range, such as all keys with the prefix `a/`
 *     part        the action on at least one name in a range
 *     somewhere   the action on at least one name, whichever it is
 *     namespace   any rule for the namespace. Its list `looksUp` names the key spaces that the handler may read
 */
import { contains } from "./coverage.ts";
import type { Need } from "./needs.ts";
import { kindOf, verbOf } from "./rules.ts";

/**
 * @param checked a need that the route has declared, and that the token has.
 * @param need a need of the message.
 */
export function implies(checked: Need, need: Need): boolean {
  // Only these two types can be implied. Others are always checked, such as the needs of a write's guard (its condition
  // on a lock or a job), because a client can name any lock or queue there.
  if (need.type !== "span" && need.type !== "somewhere") return false;

  // A handler may read a whole key space, and then filter its response. Its route declares that with `lookingUp`, which
  // creates a `namespace` need. For example, `lookingUp("workflow")` implies `jobs:read` on a span of workflows.
  if (checked.type === "namespace") {
    // The kind `jobs` has several key spaces, so its needs name theirs in `space`. Other kinds have one, named like them.
    const space = (need.type === "span" ? need.space : undefined) ?? kindOf(need.action);
    return verbOf(need.action) === "read" && checked.looksUp.includes(space);
  }

  // Otherwise only these three types imply anything.
  //
  // A `part` counts for its whole range, although the token may have a rule for only `a/x` within `a/`. So this check
  // does not protect the other names, and the handler must leave them out. Only Consul's list of keys declares a `part`.
  // Its handler narrows the prefix to the token's rules, with `readableRanges`.
  if (checked.type !== "span" && checked.type !== "part" && checked.type !== "somewhere") return false;

  // A `span` must lie inside the range that the route has checked. A need `somewhere` has no range to compare.
  const hasCheckedNames = need.type === "somewhere" || (checked.type !== "somewhere" && contains(checked, need));
  if (!hasCheckedNames) return false;
  if (checked.action === need.action) return true;

  // The handler may also read the resources that it acts on. Clients' keys are the exception, because a token may be
  // allowed to write values that it must not see. A handler that reads them first declares that with `readingFirst`.
  const kind = kindOf(need.action);
  const readsSameKind = verbOf(need.action) === "read" && kindOf(checked.action) === kind;
  return readsSameKind && (kind !== "keys" || "readsKeys" in checked);
}
