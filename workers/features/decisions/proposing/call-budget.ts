/**
 * Keeps a group within its request's limit of subrequests (SPEC P6). A group usually takes a few calls. But each
 * decision needs calls of its own at acceptors that have not inherited it yet.
 */
import type { RequestContext } from "../../../context.ts";
import type { KnownSet } from "../../../isolate/memory.ts";
import { placeOf } from "../acceptor-set/driving.ts";

/** One step may take half of the calls that are left. The rest serves later steps and the request's other work. */
const affordable = (context: RequestContext, callsEach: number): number =>
  callsEach === 0 ? Infinity : Math.max(1, Math.floor(context.callsLeft() / 2 / callsEach));

/** A handover (M15) calls each old acceptor, each new one twice, and the first object of every known region. */
export function affordableHandovers(context: RequestContext, { current, members }: KnownSet): number {
  const acceptors = [...(current.previous?.members ?? []), ...members];
  const regions = new Set([...placeOf(context).regions, ...acceptors.map(({ region }) => region)]);
  return affordable(context, acceptors.length + members.length + regions.size);
}
