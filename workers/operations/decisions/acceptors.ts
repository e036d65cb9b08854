/**
 * The acceptors of a namespace. Looks up their set, initializes it at the first write, and remembers it. Sends them
 * protocol messages with the addresses that SPEC F3-F5 require. A read never initializes a namespace (F6).
 */
import { limits } from "../../../src/support/limits.ts";
import { startInitialization, stepInitialization } from "../../../src/paxos/initialization.ts";
import type { Initialization, InitializationResult, InitializationStep } from "../../../src/paxos/initialization.ts";
import { incarnationOf, setDigest } from "../../../src/paxos/membership.ts";
import type {
  AcceptorReply,
  AcceptorRequest,
  InitializationRequest,
  Identity,
  ProtocolReply,
  ProtocolRequest,
} from "../../../src/paxos/messages.ts";
import { decodeAcceptorReply, encodeAcceptorRequest } from "../../../src/wire/acceptor-codec.ts";
import type { KnownSet } from "../../replica-client/memory.ts";
import { Problem } from "../../http/responses/problems.ts";
import type { RequestContext } from "../../context.ts";

const nameOf = ({ config, namespace }: RequestContext): string => `${config.cluster}/${namespace}`;

/**
 * @param mode `initialize` for writes, `lookup` for reads.
 * @returns null if nothing was ever written in this namespace.
 * @throws {Problem} if this cannot be determined.
 */
export async function knownSet(
  context: RequestContext,
  mode: Initialization["mode"],
  until: number,
): Promise<KnownSet | null> {
  const usable = context.memory.sets.get(nameOf(context));
  if (usable !== null && !usable.stale) return usable;
  const result = await search(context, mode, until);
  if (result.type === "uninitialized") return null;
  if (result.type !== "initialized") throw refusal(result, mode);
  const { members } = result;
  // Another request may have looked up the set in the meantime, and received answers from its acceptors.
  const known = context.memory.sets.get(nameOf(context));
  const same = known !== null && setDigest(known.members) === setDigest(members);
  // F5: the highest counters seen must be kept as long as the acceptors are the same.
  const set = { members, seen: same ? known.seen : new Map<string, number>(), stale: false };
  context.memory.sets.set(nameOf(context), set);
  return set;
}

async function search(
  context: RequestContext,
  mode: Initialization["mode"],
  until: number,
): Promise<InitializationResult> {
  const { promise, resolve, reject } = Promise.withResolvers<InitializationResult>();
  let state: Initialization | null = null;
  const follow = (step: InitializationStep): void => {
    const round = step.send.length > 0 ? step.state.round : (state?.round ?? "identify");
    state = step.state;
    for (const { to, body } of step.send)
      void askIdentity(context, to, body, until).then(answered(to, round)).catch(reject);
    if (step.result !== null) resolve(step.result);
  };
  /** Answers to an earlier round are ignored. */
  const answered = (region: string, round: Initialization["round"]) => (identity: Identity | null) => {
    if (state !== null && state.round === round) follow(stepInitialization(state, region, identity));
  };
  follow(startInitialization(mode, context.config.cluster, context.config.regions));
  return promise;
}

async function askIdentity(
  context: RequestContext,
  region: string,
  body: InitializationRequest,
  until: number,
): Promise<Identity | null> {
  const reply = await call(context, region, { type: "founding", namespace: context.namespace, region, body }, until);
  return reply?.type === "identity" ? reply.identity : null;
}

async function call(
  context: RequestContext,
  region: string,
  request: AcceptorRequest,
  until: number,
): Promise<AcceptorReply | null> {
  const timeoutMs = Math.min(limits.callMs, until - context.now());
  if (timeoutMs <= 0) return null;
  const text = await context.transport.call(
    "acceptor",
    context.address(region),
    encodeAcceptorRequest(request),
    timeoutMs,
  );
  const decoded = text === null ? null : decodeAcceptorReply(text);
  return decoded?.ok === true ? decoded.body : null;
}

/**
 * Sends one protocol message to a member of the set.
 * @returns null if it did not answer in time or refused to take part.
 */
export async function askAcceptor(
  context: RequestContext,
  set: KnownSet,
  region: string,
  body: ProtocolRequest,
  until: number,
): Promise<ProtocolReply | null> {
  const { members, seen } = set;
  const incarnation = incarnationOf(members, region);
  if (incarnation === null) return null;
  const address = { ...context.address(region), set: setDigest(members), incarnation, seen: seen.get(region) ?? 0 };
  const reply = await call(context, region, { type: "protocol", address, body }, until);
  if (reply?.type === "protocol") {
    seen.set(region, Math.max(reply.counter, seen.get(region) ?? 0));
    return reply.body;
  }
  if (reply?.type === "not-member" && reply.why !== "retired") set.stale = true;
  return null;
}

function refusal(
  result: Exclude<InitializationResult, { type: "initialized" | "uninitialized" }>,
  mode: Initialization["mode"],
): Problem {
  switch (result.type) {
    case "unreachable": {
      const detail = `these acceptors did not answer: ${result.regions.join(", ")}`;
      return new Problem(mode === "initialize" ? "founding-incomplete" : "no-quorum", detail, {
        outcome: "not-applied",
      });
    }
    case "wrong-regions":
      return new Problem(
        "wrong-regions",
        `the namespace was initialized with acceptors in ${result.storedRegions.join(", ")}`,
      );
    case "conflict":
      return new Problem(
        "founding-conflict",
        `the acceptor in ${result.region} is not the one with which the initialization began`,
      );
  }
}
