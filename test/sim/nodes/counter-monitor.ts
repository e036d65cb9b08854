/**
 * Checks F5 for one caller: its messages must carry the highest counter that it has received from each acceptor. This
 * is the only way to detect a restored acceptor.
 */
import * as v from "valibot";
import { decode } from "../../../src/wire/envelope.ts";
import { violated } from "../violated.ts";

/** Only the members that this check needs. Acceptors and callers validate the rest. */
const asked = v.object({
  type: v.picklist(["protocol", "group"]),
  address: v.object({ region: v.string(), incarnation: v.string(), seen: v.number() }),
});
const answered = v.object({ type: v.picklist(["protocol", "group"]), counter: v.number() });

export class CounterMonitor {
  /** The highest counter by incarnation. Each incarnation has its own counter. */
  readonly #received = new Map<string, number>();

  /** @returns a callback for the reply. @throws {Error} if the message has a lower counter than its sender has seen. */
  asks(message: string): (reply: string | null) => void {
    const request = decode(asked, message);
    if (!request.ok) return () => undefined;
    const { region, incarnation, seen } = request.body.address;
    const received = this.#received.get(incarnation) ?? 0;
    if (seen < received) violated("F5", `${received} was seen of the acceptor in ${region}, and it received ${seen}`);
    return (text) => {
      const reply = text === null ? null : decode(answered, text);
      if (reply?.ok !== true) return;
      this.#received.set(incarnation, Math.max(reply.body.counter, this.#received.get(incarnation) ?? 0));
    };
  }
}
