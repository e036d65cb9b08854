/** Shows without a list that a namespace has no new decisions (write-once values). Upholds Y11. */
import { setDigest } from "../../../src/paxos/membership.ts";
import type { RequestContext } from "../../context.ts";
import { acceptorStatus } from "../../replica-client/objects.ts";
import { knownSet } from "../decisions/acceptors.ts";
import { decisionDeadline } from "../decisions/decide.ts";

/**
 * A text that stays equal while no acceptor votes for a decision. A majority's marks would not be enough, because one
 * late vote of another acceptor can complete a choice.
 * @returns null if an acceptor is silent, lost, sealed, inheriting, or older than 0.7.0.
 * @throws {Problem} like `knownSet`.
 */
export async function decisionsMark(context: RequestContext): Promise<string | null> {
  const set = await knownSet(context, "lookup", decisionDeadline(context));
  if (set === null) return null;
  const marks = await Promise.all(
    set.members.map(async ({ region }) => {
      const status = await acceptorStatus(context, region, set.current.plan);
      return status?.identity.type === "enrolled" && status.inheriting !== true ? status.decisionsMark : undefined;
    }),
  );
  return marks.includes(undefined) ? null : [setDigest(set.members), ...marks].join(" ");
}
