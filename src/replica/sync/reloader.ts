/**
 * Gets a snapshot for a store whose rows are wrong (SPEC L14). If every peer refuses and none has better rows, the
 * store keeps its own, because otherwise the namespace would never answer again. Only incoming requests cause new
 * attempts, so a replica that finds no snapshot does not stay awake.
 */
import { limits } from "../../support/limits.ts";
import { majorityOf } from "../../paxos/membership.ts";
import { reloadReasons } from "../../store/engine/meta/reload.ts";
import type { Store } from "../../store/store.ts";
import type { Log } from "../consensus/log.ts";
import type { PeerReply, RowsState } from "../messages.ts";
import type { Start } from "../start.ts";
import type { Event, Step } from "../step.ts";
import { sourceOf } from "../views.ts";
import type { CatchUp } from "./catch-up.ts";
import type { Peers } from "./peers.ts";

/** How often each peer is asked for a snapshot after an incoming request. A peer may first have to catch up. */
const attemptsPerPeer = 4;

export class Reloader {
  readonly #store: Store;
  readonly #catchUp: CatchUp;
  readonly #log: Log;
  readonly #peers: Peers;
  readonly #keptSlots: number;
  #attempts = 0;
  /** By region: the state of the rows that a peer reported when it last refused a snapshot. */
  readonly #refusals = new Map<string, RowsState & { readonly at: number }>();

  constructor({ store, trimming }: Start, catchUp: CatchUp, log: Log, peers: Peers) {
    this.#store = store;
    this.#catchUp = catchUp;
    this.#log = log;
    this.#peers = peers;
    this.#keptSlots = trimming?.keptSlots ?? limits.log.keptSlots;
  }

  get #peerCount(): number {
    return this.#peers.size;
  }

  /** Allows new attempts after a request. A snapshot request does not count, or two replicas would loop for ever. */
  receive(event: Event): void {
    if (event.type === "client" || (event.type === "peer" && event.request.type !== "snapshot")) this.#attempts = 0;
  }

  /** Handles the answer to a `snapshot` call. */
  answered({ now }: Step, region: string, reply: PeerReply | null): void {
    if (reply?.type === "no-snapshot" && reply.state !== undefined)
      this.#refusals.set(region, { ...reply.state, at: now });
    else this.#refusals.delete(region);
  }

  /** If a reload is under way, asks a peer for a snapshot, or keeps the own rows if no peer has better ones. */
  requestSnapshot(step: Step): void {
    const { reload } = this.#store;
    if (reload === null) {
      this.#attempts = 0;
      return this.#refusals.clear();
    }
    if (this.#catchUp.isFetching) return;

    const others = [...this.#refusals]
      .filter(([region, { at }]) => this.#peers.has(region) && step.now - at <= limits.log.callMs * this.#peerCount)
      .map(([, refusal]) => refusal);
    if (others.length === this.#peerCount && isBest(reload, others, this.#keptSlots)) {
      this.#store.cancelReload();
      return this.#log.skipTo(this.#store.appliedSlot);
    }

    if (this.#attempts >= attemptsPerPeer * this.#peerCount) return;
    this.#catchUp.want(step, null);
    if (!this.#catchUp.isFetching) return;
    this.#attempts += 1;
    // Asks for the peers' versions, because a peer's version decides whether its snapshot is used.
    this.#peers.askOlder(step, sourceOf(this.#store, false));
  }
}

/**
 * Whether no peer has better rows than this replica. A replica counts only if it can still fetch all later slots from
 * the acceptors (L5), because otherwise it would need a snapshot itself.
 */
function isBest(own: RowsState, others: readonly RowsState[], keptSlots: number): boolean {
  const slots = [own, ...others].map(({ slot }) => slot).toSorted((a, b) => b - a);
  const floor = (slots[majorityOf(slots.length) - 1] ?? 0) - keptSlots;
  return own.slot >= floor && others.every((other) => other.slot < floor || rankOf(other) <= rankOf(own));
}

const rankOf = ({ reason }: RowsState): number =>
  reason === null ? reloadReasons.length : reloadReasons.indexOf(reason);
