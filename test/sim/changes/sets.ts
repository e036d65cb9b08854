/**
 * The sets of a simulated namespace and the progress of each change, from the acceptors' durable steps alone. Checks
 * M1, M2, M3, M9, M27 and M28, and that the namespace has one lineage. Reports each crash point of a change when it is reached.
 */
import type { AcceptorSet, Members } from "../../../src/paxos/membership.ts";
import type { ChangeRequest } from "../../../src/paxos/change/messages.ts";
import type { AcceptorStepRecord } from "../nodes/acceptor-node.ts";
import { violated } from "../violated.ts";

export const crashPoints = [
  "some-minted",
  "all-joined",
  "accepted-by-one",
  "chosen",
  "one-sealed",
  "majority-sealed",
  "one-page-of-several",
  "one-complete",
  "majority-complete",
  "first-promise",
  "first-vote",
] as const;
export type CrashPoint = (typeof crashPoints)[number];

/** The regions that have taken each step of one plan. */
type Steps = Record<"joined" | "sealed" | "open" | "complete", Set<string>>;

const isMajority = (members: Members, regions: ReadonlySet<string>): boolean => 2 * regions.size > members.length;
export const regionsIn = ({ members }: { readonly members: Members }): readonly string[] =>
  members.map(({ region }) => region);

export class Sets {
  /** The sets that an acceptor has joined, by plan. */
  readonly planned = new Map<string, AcceptorSet>();
  /** The chosen successors, by epoch. */
  readonly #chosen = new Map<number, AcceptorSet>();
  /** By doubted plan: the plan that was chosen for it, which may be itself. */
  readonly verdicts = new Map<string | null, string | null>();
  readonly #steps = new Map<string, Steps>();
  readonly #voters = new Map<string, Set<string>>();
  readonly #reached = new Set<string>();
  readonly #sealed = new Set<string>();
  readonly #onPoint: (point: CrashPoint, plan: string) => void;
  #first: string | null = null;
  /** The latest set whose log has opened. Null while that is the first set. */
  open: AcceptorSet | null = null;

  constructor(onPoint: (point: CrashPoint, plan: string) => void) {
    this.#onPoint = onPoint;
  }

  /** The latest chosen set. Null while that is the first set. */
  get latest(): AcceptorSet | null {
    return this.#chosen.get(this.#chosen.size) ?? null;
  }

  /** The regions whose acceptors have inherited everything. */
  complete({ plan }: AcceptorSet): ReadonlySet<string> {
    return this.#stepsOf(plan ?? "").complete;
  }

  #stepsOf(plan: string): Steps {
    const steps = this.#steps.get(plan) ?? {
      joined: new Set(),
      sealed: new Set(),
      open: new Set(),
      complete: new Set(),
    };
    this.#steps.set(plan, steps);
    return steps;
  }

  #reach(point: CrashPoint, plan: string | null): void {
    if (plan === null || this.#reached.has(`${point} ${plan}`)) return;
    this.#reached.add(`${point} ${plan}`);
    this.#onPoint(point, plan);
  }

  watch(turn: AcceptorStepRecord): void {
    const { acceptor, request, reply, zombie } = turn;
    if (zombie) return;
    if (request.type === "change") return this.#changed(turn, request.body);
    if (request.body.type === "mint") this.#reach("some-minted", acceptor.plan);
    if (reply.type === "identity" && reply.identity.type === "enrolled" && acceptor.plan === null) {
      const members = JSON.stringify(reply.identity.members);
      this.#first ??= members;
      if (members !== this.#first) violated("M14", `a second first set is stored in ${acceptor.region}`);
    }
    if (!("counter" in reply)) return;
    if (this.#sealed.has(acceptor.name))
      violated("M3", `${acceptor.name} is sealed, and answered ${request.body.type}`);
    if (reply.type !== "protocol") return;
    if (reply.body.type === "promise") this.#reach("first-promise", acceptor.plan);
    if (reply.body.type === "accepted") this.#reach("first-vote", acceptor.plan);
  }

  #changed({ acceptor, reply }: AcceptorStepRecord, request: ChangeRequest): void {
    const body = reply.type === "change" ? reply.body : null;
    const { region, plan } = acceptor;
    switch (request.type) {
      case "join": {
        if (plan === null || body?.type !== "report" || body.member === null) return;
        this.planned.set(plan, request.set);
        if (this.#stepsOf(plan).joined.add(region).size === request.set.members.length) this.#reach("all-joined", plan);
        return;
      }
      case "choose": {
        if (request.step.type !== "accept" || body?.type !== "voted" || body.step.type !== "accepted") return;
        return this.#accepted(
          region,
          JSON.stringify(request.step.ballot),
          JSON.parse(request.step.value) as AcceptorSet,
          request.doubted,
        );
      }
      case "point":
      case "seal":
      case "discard": {
        const { set } = request;
        if (set.previous === null || set.plan === null) return;
        if (this.#chosen.get(set.epoch)?.plan !== set.plan)
          violated("M2", `${acceptor.name} was told of ${set.plan}, which is not chosen`);
        if (body?.type === "doubted") return;
        this.#sealed.add(acceptor.name);
        if (plan !== set.previous.plan || !regionsIn(set.previous).includes(region)) return;
        this.#reach("one-sealed", set.plan);
        if (isMajority(set.previous.members, this.#stepsOf(set.plan).sealed.add(region)))
          this.#reach("majority-sealed", set.plan);
        return;
      }
      case "inherit": {
        const set = this.planned.get(plan ?? "");
        if (set === undefined || body?.type !== "report" || body.member === null) return;
        if ((this.verdicts.get(plan) ?? plan) !== plan) violated("M28", `${acceptor.name} inherits, and is replaced`);
        const { open, complete } = this.#stepsOf(plan ?? "");
        if (request.page.kind !== "decision" && request.page.upTo !== null) this.#reach("one-page-of-several", plan);
        if (body.missing.log !== null) return;
        if (body.missing.decisions === null) complete.add(region);
        this.#reach("one-complete", plan);
        if (!isMajority(set.members, open.add(region))) return;
        if (set.epoch > (this.open?.epoch ?? 0)) this.open = set;
        return this.#reach("majority-complete", plan);
      }
      case "inspect":
      case "list":
      case "load":
        return;
    }
  }

  #accepted(region: string, ballot: string, set: AcceptorSet, doubted: AcceptorSet | undefined): void {
    if (this.#stepsOf(set.plan ?? "").joined.size < set.members.length)
      violated("M9", `${set.plan} is proposed before all have joined`);
    const key = `${set.epoch} ${doubted?.plan} ${ballot}`;
    const voters = this.#voters.get(key) ?? new Set<string>();
    this.#voters.set(key, voters.add(region));
    this.#reach("accepted-by-one", set.plan);
    if (!isMajority(set.previous?.members ?? [], voters)) return;
    if (doubted !== undefined) {
      if ((this.verdicts.get(doubted.plan) ?? set.plan) !== set.plan)
        violated("M27", `${doubted.plan} has two verdicts`);
      if (set.plan !== doubted.plan && this.#stepsOf(doubted.plan ?? "").open.size > 0)
        violated("M28", `${doubted.plan} is replaced, and has inherited`);
      this.verdicts.set(doubted.plan, set.plan);
    }
    const before = this.#chosen.get(set.epoch) ?? set;
    if (before.plan !== set.plan) violated("M1", `epoch ${set.epoch} is ${before.plan} and ${set.plan}`);
    this.#chosen.set(set.epoch, set);
    this.#reach("chosen", set.plan);
  }
}
