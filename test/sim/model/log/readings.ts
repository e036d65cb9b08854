/**
 * The model's partial-order reduction. Reading an answer that triggers no message is not a step, because other nodes
 * cannot observe it and it can be postponed. A replica instead reads any subset of its pending answers, in any order,
 * just before its next visible action. Every state still checks what the replica could learn from each such order.
 * `log.test.ts` compares this with the unreduced model.
 */
import type { ChosenValue } from "../../../../src/replica/messages.ts";
import type { SentRequest } from "./machine.ts";
import type { MachineState, Replay } from "./replay.ts";

/** An answer that waits to be read. */
export interface Waiting {
  readonly number: number;
  readonly asked: SentRequest;
  readonly key: string;
  readonly reply: string | null;
  readonly counter: number;
  /** The description in a trace. */
  readonly title: string;
}

export interface Reading {
  readonly state: MachineState;
  /** The titles of the answers that were read. */
  readonly titles: string;
}

export interface StepReading extends Reading {
  readonly sends: readonly SentRequest[];
}

export interface Readings {
  /** The states after every sequence of answers that sends nothing, including the empty sequence. */
  readonly quiet: readonly Reading[];
  /** The sequences whose last answer triggered a message. */
  readonly acted: readonly StepReading[];
  /** All values that any sequence learns. */
  readonly learned: readonly ChosenValue[];
  readonly faults: readonly string[];
  readonly mostServed: number;
  /** Like `mostServed`, but only reads that started after an acknowledgement. */
  readonly mostBinding: number;
}

export class Reader {
  readonly #replay: Replay;
  readonly #known = new Map<string, Readings>();

  constructor(replay: Replay) {
    this.#replay = replay;
  }

  /** @param chosen the values that peers send, in order. Empty if peers send none. */
  readings(state: MachineState, waiting: readonly Waiting[], chosen: readonly ChosenValue[], now: number): Readings {
    const open = waiting.filter(({ key }) => state.open.has(key));
    let key = `${state.number},${now}`;
    for (const { number } of open) key += `,${number}`;
    for (const { slot, value } of chosen) key += `;${slot}=${value}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const readings = this.#read(state, open, chosen, now);
    this.#known.set(key, readings);
    return readings;
  }

  #read(from: MachineState, open: readonly Waiting[], chosen: readonly ChosenValue[], now: number): Readings {
    const quiet = new Map<number, Reading>([[from.number, { state: from, titles: "" }]]);
    const acted = new Map<number, StepReading>();
    const note = (
      before: Reading,
      title: string,
      stepped: { state: MachineState; sends: readonly SentRequest[] },
    ): void => {
      const { state, sends } = stepped;
      const reading = { state, titles: before.titles === "" ? title : `${before.titles}, ${title}` };
      if (sends.length > 0) {
        if (!acted.has(state.number)) acted.set(state.number, { ...reading, sends });
      } else if (!quiet.has(state.number)) quiet.set(state.number, reading);
    };
    // Iteration over a Map also visits the entries that are added meanwhile.
    for (const reading of quiet.values()) {
      const { state } = reading;
      for (const { number, asked, key, reply, counter, title } of open) {
        if (!state.open.has(key)) continue;
        const input = { type: "answer", asked, reply, counter, now } as const;
        note(reading, title, this.#replay.step(state, `${number},${now}`, input));
      }
      const next = chosen.find(({ slot }) => slot === state.applied.length + 1);
      if (next === undefined) continue;
      const key = `learn ${next.slot}=${next.value},${now}`;
      note(reading, `learns slot ${next.slot}`, this.#replay.step(state, key, { type: "learn", entries: [next], now }));
    }
    const states = [...quiet.values()].map(({ state }) => state);
    return {
      quiet: [...quiet.values()],
      acted: [...acted.values()],
      learned: distinct(states.flatMap((state) => state.learned)),
      faults: [...new Set(states.flatMap((state) => state.faults))],
      mostServed: Math.max(...states.map((state) => state.served)),
      mostBinding: Math.max(...states.map((state) => state.binding)),
    };
  }
}

function distinct(entries: readonly ChosenValue[]): readonly ChosenValue[] {
  return [...new Map(entries.map((entry) => [`${entry.slot}=${entry.value}`, entry])).values()];
}
