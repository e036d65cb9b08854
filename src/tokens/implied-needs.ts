/**
 * Decides whether a permission check that a request has passed also covers a message that its handler sends. Pure.
 *
 * The problem: a handler often has to read more than the token's rules allow. For example, a worker's token may only
 * work on a queue, but the handler must read that queue's jobs. So a route's declared needs, once checked, imply some
 * further needs. `replica-client/stages/authorize.ts` compares only the remaining ones with the token's rules (Z2).
 */
import { contains } from "./coverage.ts";
import type { Need } from "./needs.ts";
import { kindOf, verbOf } from "./rules.ts";

/**
 * @param checked a need that the route has declared, and that the token has.
 * @param need a need of the message.
 */
export function implies(checked: Need, need: Need): boolean {
  // Only a single action on names can be implied. Other needs are always checked, such as those of a write's guard (its
  // condition on a lock or a job), because a client can name any lock or queue there.
  if (need.type !== "span" && need.type !== "somewhere") return false;

  // The route has declared with `lookingUp` that its handler reads whole key spaces, and filters the response.
  // A key space usually has the name of the action's kind, such as `keys`. But the kind `jobs` has several, for queues,
  // runs and so on. A need on one of those names it in `space`.
  if (checked.type === "namespace") {
    const space = (need.type === "span" ? need.space : undefined) ?? kindOf(need.action);
    return verbOf(need.action) === "read" && checked.looksUp.includes(space);
  }

  // Otherwise the route must have checked an action. With `stored`, its names are not known yet, so it implies nothing.
  if (checked.type !== "span" && checked.type !== "part" && checked.type !== "somewhere") return false;

  // A need on certain names requires that the route has checked all of them. A need `somewhere` has no names.
  const hasCheckedNames = need.type === "somewhere" || (checked.type !== "somewhere" && contains(checked, need));
  if (!hasCheckedNames) return false;
  if (checked.action === need.action) return true;

  // The handler may also read the resources that it acts on. Clients' keys are the exception, because a token may be
  // allowed to write values that it must not see. A handler that reads them first declares that with `readingFirst`.
  const kind = kindOf(need.action);
  const readsSameKind = verbOf(need.action) === "read" && kindOf(checked.action) === kind;
  return readsSameKind && (kind !== "keys" || "readsKeys" in checked);
}
