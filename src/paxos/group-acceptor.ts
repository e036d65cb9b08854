/** An acceptor's step for a group: messages about different decisions that arrive in one call. Upholds P6, D4 and M8. */
import { limits } from "../support/limits.ts";
import { DamagedRow, stepAcceptor, withVote, type AcceptorChange, type AcceptorView } from "./acceptor.ts";
import { stillInheriting } from "./change/acceptor.ts";
import type { StoredIdentity } from "./identity.ts";
import { voteIn, type ProtocolReply, type ProtocolRequest } from "./messages.ts";

/** The caller stores all changes and one increment of the counter together, and then sends the replies. */
export interface GroupOutcome {
  readonly persist: readonly AcceptorChange[];
  readonly replies: readonly (ProtocolReply | null)[];
  /** True if a step has no reply because its row is damaged. */
  readonly isDamaged: boolean;
}

/** Handles each step as if it came alone. No step needs the changes of another, because their decisions differ. */
export function stepGroupAcceptor(
  view: AcceptorView,
  identity: StoredIdentity | null,
  steps: readonly ProtocolRequest[],
  clock: number,
): GroupOutcome {
  const persist: AcceptorChange[] = [];
  const replies: (ProtocolReply | null)[] = [];
  let bytes = 0;
  let isDamaged = false;
  for (const step of steps) {
    if (bytes >= limits.decisions.groupReplyBytes) break;
    try {
      const isInherited = stillInheriting(view, identity, step.subject) === null;
      const outcome = isInherited ? stepAcceptor(view, step, clock) : null;
      const reply = outcome && withVote(view, step.subject, outcome.reply);
      persist.push(...(outcome?.persist ?? []));
      replies.push(reply);
      bytes += voteIn(reply)?.value.length ?? 0;
    } catch (error) {
      // D4: a group can have strangers' proposals, which one damaged row must not stop.
      if (!(error instanceof DamagedRow)) throw error;
      replies.push(null);
      isDamaged = true;
    }
  }
  return { persist, replies, isDamaged };
}
