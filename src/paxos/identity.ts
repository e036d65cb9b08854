/**
 * An acceptor's stored identity, and the check that every Paxos message passes before `acceptor.ts` handles it. An
 * incarnation is the random id that an acceptor draws (mints) at initialization. An acceptor is sealed, and never votes
 * again, once it knows a successor to its set. Called only by the acceptor's storage shell and by tests. A Paxos
 * message never initializes an acceptor. Upholds F1-F5, M3, M10, M14.
 */
import { assert, assertNever } from "../support/assert.ts";
import type { Missing } from "./change/messages.ts";
import { incarnationOf, isLater, setDigest, type AcceptorSet, type Members } from "./membership.ts";
import type { Address, InitializationRequest, Identity, ListHistory, NotMember, Sealed } from "./messages.ts";

/** An acceptor's identity as stored: one row, written only at initialization, at retirement and in a change of the set. */
export interface StoredIdentity {
  readonly cluster: string;
  readonly namespace: string;
  readonly region: string;
  readonly incarnation: string;
  /** When the incarnation was drawn, in ms by this acceptor's clock. A stored identity may lack it. */
  readonly createdAt?: number;
  /** The complete set of members. Immutable once stored (F2). */
  readonly members: Members | null;
  /** True once an `open` or a protocol message has shown that every member stored the set. */
  readonly open: boolean;
  /** Why this acceptor never votes again. Never cleared (F5). */
  readonly retired: string | null;
  /** The lists of regions that the deployment has had. Present only if there were several at initialization (M13). */
  readonly history?: ListHistory;
  /** Only in an acceptor of a later set: that set, and in `missing` the votes still to copy from the old set (M8). */
  readonly set?: AcceptorSet;
  readonly missing?: Missing;
  /** When this acceptor first accepted a successor, in ms by its own clock (M26). */
  readonly proposedAt?: number;
  /**
   * The latest successor on whose replacement this acceptor has voted. Unless `isKept`, the acceptor refuses to be
   * sealed for that successor, or to hand it votes (M28).
   */
  readonly doubt?: { readonly set: AcceptorSet; readonly isKept: boolean };
  /** The latest chosen set that this object knows. Never cleared. A set later than its own seals it (M3, M14). */
  readonly pointer?: AcceptorSet;
  /** True once the deletion of the votes has begun. No new acceptor may copy them any more (M10). */
  readonly discarded?: true;
}

/** The refusal of a sealed acceptor, or null. */
export function sealedBy(storedIdentity: StoredIdentity | null): Sealed | null {
  const successor = storedIdentity?.pointer;
  return successor !== undefined && successor.epoch > 0 ? { type: "sealed", successor } : null;
}

function identityOf(storedIdentity: StoredIdentity | null): Identity {
  if (storedIdentity === null) return { type: "empty" };
  if (storedIdentity.pointer !== undefined) return { type: "moved", set: storedIdentity.pointer };
  if (storedIdentity.retired !== null) return { type: "retired", reason: storedIdentity.retired };
  const { incarnation, members, open, history } = storedIdentity;
  const own = history === undefined ? { incarnation } : { incarnation, history };
  return members === null ? { type: "minted", ...own } : { type: "enrolled", ...own, members, open };
}

/** The identity for operators. A change that was only planned must not hide that an acceptor is empty or retired. */
export function reportedIdentity(storedIdentity: StoredIdentity | null): Identity {
  if (storedIdentity === null || storedIdentity.retired === null || sealedBy(storedIdentity) !== null)
    return identityOf(storedIdentity);
  return storedIdentity.incarnation === "" ? { type: "empty" } : { type: "retired", reason: storedIdentity.retired };
}

/** Checks that a step has kept the permanent facts of an identity. It demands nothing of the stored row itself. */
export function assertKeepsIdentity(before: StoredIdentity | null, after: StoredIdentity | null): void {
  if (before === null) return;
  assert(after !== null && after.incarnation === before.incarnation, "F2 an acceptor keeps its incarnation");
  assert(before.members === null || after.members === before.members, "F2 an acceptor keeps its set");
  assert(before.retired === null || after.retired !== null, "F5 an acceptor retires for ever");
  assert(before.discarded !== true || after.discarded === true, "M10 an acceptor remembers that it deletes its votes");

  if (before.pointer === undefined) return;
  assert(after.pointer !== undefined, "M3 a seal is final");
  const isKeptOrLater = after.pointer === before.pointer || isLater(after.pointer, before.pointer);
  assert(isKeptOrLater, "M14 a pointer only moves to later sets");
}

/** What to store (null: nothing), and the identity to answer with once that is durable. */
export interface IdentityStep {
  readonly persist: StoredIdentity | null;
  readonly identity: Identity;
}

const unchanged = (storedIdentity: StoredIdentity | null): IdentityStep => ({
  persist: null,
  identity: identityOf(storedIdentity),
});
const changed = (storedIdentity: StoredIdentity): IdentityStep => ({
  persist: storedIdentity,
  identity: identityOf(storedIdentity),
});
const sameSet = (a: Members, b: Members): boolean => JSON.stringify(a) === JSON.stringify(b);

/** @param fresh 128 random bits, used only if an incarnation is minted now. */
export function stepIdentity(
  storedIdentity: StoredIdentity | null,
  where: { readonly namespace: string; readonly region: string },
  request: InitializationRequest,
  fresh: string,
): IdentityStep {
  const step = handleInitialization(storedIdentity, where, request, fresh);
  if (step.persist !== null) assertKeepsIdentity(storedIdentity, step.persist);
  return step;
}

function handleInitialization(
  storedIdentity: StoredIdentity | null,
  where: { readonly namespace: string; readonly region: string },
  request: InitializationRequest,
  fresh: string,
): IdentityStep {
  // M14: the namespace exists, so this object must not help to initialize a second one.
  if (storedIdentity?.pointer !== undefined) return unchanged(storedIdentity);
  switch (request.type) {
    case "identify":
      return unchanged(storedIdentity);
    case "mint": {
      const { lists = [request.regions] } = request;
      const generation = storedIdentity === null ? lists.length - 1 : (storedIdentity.history?.generation ?? 0);
      const history = lists.length > (storedIdentity?.history?.lists.length ?? 1) ? { lists, generation } : null;
      // F2: minted once. A concurrent initialization gets the same incarnation, so both arrive at the same set.
      if (storedIdentity !== null)
        return history === null ? unchanged(storedIdentity) : changed({ ...storedIdentity, history });
      if (!lists.flat().includes(where.region)) return unchanged(storedIdentity);
      return changed({
        cluster: request.cluster,
        ...where,
        incarnation: fresh,
        members: null,
        open: false,
        retired: null,
        ...(history !== null && { history }),
      });
    }
    case "enrol":
      if (storedIdentity === null || storedIdentity.retired !== null || storedIdentity.members !== null)
        return unchanged(storedIdentity);
      // F2: a set that names another incarnation was made before this acceptor was emptied. The acceptor refuses it.
      if (incarnationOf(request.members, storedIdentity.region) !== storedIdentity.incarnation)
        return unchanged(storedIdentity);
      return changed({ ...storedIdentity, members: request.members });
    case "open":
      if (
        storedIdentity === null ||
        storedIdentity.members === null ||
        storedIdentity.open ||
        storedIdentity.retired !== null
      ) {
        return unchanged(storedIdentity);
      }
      return sameSet(storedIdentity.members, request.members)
        ? changed({ ...storedIdentity, open: true })
        : unchanged(storedIdentity);
    default:
      return assertNever(request, "founding request");
  }
}

/** Whether the acceptor may handle the message. `persist`, if not null, must be stored first in both cases. */
export type Admission =
  | { readonly admitted: true; readonly persist: StoredIdentity | null }
  | { readonly admitted: false; readonly persist: StoredIdentity | null; readonly reply: NotMember | Sealed };

/** Checks that a Paxos message is meant for this acceptor. @param counter the acceptor's stored count of its writes. */
export function admit(storedIdentity: StoredIdentity | null, counter: number, address: Address): Admission {
  const refuse = (why: NotMember["why"], persist: StoredIdentity | null = null): Admission => ({
    admitted: false,
    persist,
    reply: { type: "not-member", why },
  });
  // F1: an empty acceptor may have lost its rows. If it voted again, a second majority could choose another value.
  if (storedIdentity === null) return refuse("unfounded");
  const sealed = sealedBy(storedIdentity);
  if (sealed !== null) return { admitted: false, persist: null, reply: sealed };
  if (storedIdentity.retired !== null) return refuse("retired");
  if (storedIdentity.namespace !== address.namespace || storedIdentity.region !== address.region)
    return refuse("wrong-address");
  if (storedIdentity.incarnation !== address.incarnation) return refuse("wrong-incarnation");
  if (storedIdentity.members === null) return refuse("unfounded");
  if (setDigest(storedIdentity.members) !== address.set) return refuse("wrong-set");
  // F5: the sender has seen a higher counter than is stored here. The acceptor was restored and has lost promises.
  if (address.seen > counter) {
    return refuse("retired", {
      ...storedIdentity,
      retired: `restored: counter ${counter}, but ${address.seen} was seen`,
    });
  }
  return { admitted: true, persist: storedIdentity.open ? null : { ...storedIdentity, open: true } };
}
