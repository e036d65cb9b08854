/** The acceptors in the model of piggybacked prepares, with the real steps of a founding and of a change of the set. */
import { BEFORE_DECISIONS, mergePages } from "../../../../src/paxos/change/pages.ts";
import type { ChangeRequest, Page } from "../../../../src/paxos/change/messages.ts";
import { admit } from "../../../../src/paxos/identity.ts";
import { firstSet, membersOf, setDigest, type AcceptorSet, type Members } from "../../../../src/paxos/membership.ts";
import type { AcceptorReply, AcceptorRequest } from "../../../../src/paxos/messages.ts";
import { unpackPrepares } from "../../../../src/paxos/piggyback.ts";
import { emptyStorage, namespace, type AcceptorStorage } from "../../../support/memory-acceptor.ts";
import { receive, regions } from "../change/acceptors.ts";

/** Adds the steps of `acceptor-handler.ts` that the other models lack: a set that opens, and piggybacked prepares. */
export function handleRequest(
  storage: AcceptorStorage,
  request: AcceptorRequest,
  fresh: string,
): readonly [AcceptorStorage, AcceptorReply] {
  const opened = "address" in request ? admit(storage.storedIdentity, 0, request.address).persist : null;
  const [after, reply] = receive({ ...storage, storedIdentity: opened ?? storage.storedIdentity }, request, fresh);
  if (request.type !== "founding" || reply.type !== "identity") return [after, reply];
  const prepares = unpackPrepares(request, reply.identity);
  if (prepares === null) return [after, reply];
  const [promised, promises] = handleRequest(after, prepares, fresh);
  return [promised, promises.type === "group" ? { ...promises, identity: reply.identity } : reply];
}

export const membersNamed = (suffix: string): Members =>
  membersOf(regions.map((region) => ({ region, incarnation: region + suffix })));

/** The chosen successor of the first set. The models in `../change` check how it is chosen. */
export function successorOf(members: Members): AcceptorSet {
  return {
    ...firstSet(members),
    epoch: 1,
    plan: "plan",
    members: membersNamed("-next"),
    previous: { plan: null, members },
  };
}

const change = (storage: AcceptorStorage, region: string, body: ChangeRequest) =>
  receive(storage, { type: "change", namespace, region, body });

/** @returns the sealed acceptor, and the page that it hands over. An acceptor that has lost its storage has none. */
export function seal(
  storage: AcceptorStorage,
  region: string,
  set: AcceptorSet,
): readonly [AcceptorStorage, Page | null] {
  const [sealed, reply] = change(storage, region, {
    type: "seal",
    set,
    part: { kind: "decisions", after: BEFORE_DECISIONS },
  });
  return [sealed, reply.type === "change" && reply.body.type === "page" ? reply.body.page : null];
}

/** A region's acceptor of the next set, after it has inherited these pages of a majority. */
export function inherit(region: string, set: AcceptorSet, pages: readonly Page[]): AcceptorStorage {
  const mint = { type: "founding", namespace, region, body: { type: "mint", cluster: "c", regions } } as const;
  const [minted] = receive(emptyStorage, mint, `${region}-next`);
  const [joined] = change(minted, region, { type: "join", set });
  return change(joined, region, { type: "inherit", set: setDigest(set.members), page: mergePages(set, pages) })[0];
}
