/** A fault that several scenarios share: calls to Durable Objects fail at random. */
import type { Cluster } from "../../../test/sim/cluster.ts";
import { replace } from "../../../test/sim/library/globals.ts";
import type { World } from "../../../test/sim/world.ts";

type Port = (message: string, answer: (reply: string | null) => void, ...rest: never[]) => void;

/**
 * This share of the calls to the objects fails at once, and does not reach its object.
 * @returns a function that ends the fault.
 */
export function failCalls(world: World, objects: Cluster["objects"], share: number): () => void {
  const spoil = <Name extends string>(object: Record<Name, Port>, name: Name): (() => void) => {
    const take = object[name].bind(object);
    const takeOrFail: Port = (message, answer, ...rest) =>
      world.chance(share) ? answer(null) : take(message, answer, ...rest);
    return replace(object, name, takeOrFail);
  };

  const restorers = objects.flatMap((object) =>
    "receive" in object ? [spoil(object, "receive")] : [spoil(object, "fromClient"), spoil(object, "fromPeer")],
  );
  return () => restorers.forEach((restore) => restore());
}
