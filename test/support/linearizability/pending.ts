/**
 * The calls that are not in the order yet, and which of them may come next. Only `check.ts` uses it.
 * A precedes B if A returned before B was called (Herlihy & Wing 1990). Equal times are concurrent. A call may
 * therefore come next if it started no later than the earliest return of all pending calls. A call without an outcome
 * never returns: it may come at any time after its start, and blocks no other call.
 */
import { Chain, END } from "./chain.ts";
import type { Call } from "./history.ts";

/** A "turn" is the index of a call. Calls with an outcome come first, sorted by return time. */
export class Pending<Input, Output> {
  /** By turn. */
  readonly calls: readonly Call<Input, Output>[];
  /** The number of calls with an outcome. */
  readonly known: number;
  /** The number of calls with an outcome that are not in the order yet. */
  left: number;
  /** The turns of the calls with an outcome, sorted by start time. A "place" is an index of this array. */
  readonly #turnOf: readonly number[];
  /** The inverse: the place of each turn. */
  readonly #placeOf: readonly number[];
  readonly #byCall: Chain;
  readonly #byReturn: Chain;
  readonly #unknown: Chain;
  /** The calls with an outcome, sorted by the model's counter, and their positions in that order. */
  readonly #byCounter: Chain;
  readonly #counterPlaceOf: readonly number[];
  readonly #lastCounters: readonly number[];
  /** The furthest place in the order so far. */
  #furthest = -1;
  /** The value of `#furthest` before each `take`. */
  readonly #before: number[] = [];
  readonly #unknownSets = new UnknownSets();

  constructor(calls: readonly Call<Input, Output>[], lastCounterFor: (output: Output) => number) {
    for (const call of calls) {
      if (call.output !== null && !(call.returnedAt >= call.calledAt)) {
        throw new Error(`a call of ${call.client} returned at ${call.returnedAt}, before it began at ${call.calledAt}`);
      }
    }
    const known = calls.filter((call) => call.output !== null).toSorted((a, b) => a.returnedAt - b.returnedAt);
    const unknown = calls.filter((call) => call.output === null).toSorted((a, b) => a.calledAt - b.calledAt);
    this.calls = [...known, ...unknown];
    this.known = known.length;
    this.left = known.length;
    this.#turnOf = [...known.keys()].toSorted((a, b) => this.#call(a).calledAt - this.#call(b).calledAt);
    this.#placeOf = inverse(this.#turnOf);
    const lasts = known.map(({ output }) => (output === null ? Infinity : lastCounterFor(output)));
    const byCounter = [...known.keys()].toSorted((a, b) => compare(at(lasts, a), at(lasts, b)));
    this.#counterPlaceOf = inverse(byCounter);
    this.#lastCounters = byCounter.map((turn) => at(lasts, turn));
    this.#byCounter = new Chain(known.length);
    this.#byCall = new Chain(known.length);
    this.#byReturn = new Chain(known.length);
    this.#unknown = new Chain(unknown.length);
  }

  /**
   * The next turn above `turn` that real time allows now, or -1. Calls with an outcome come first, by return time,
   * because the earliest return blocks all later calls. It keeps no state, so it works after backtracking.
   */
  nextAfter(turn: number): number {
    const earliest = this.#byReturn.first;
    const until = earliest === END ? Infinity : this.#call(earliest).returnedAt;
    if (turn < this.known - 1) {
      let best = END;
      for (let place = this.#byCall.first; place !== END; place = this.#byCall.after(place)) {
        const other = this.#turnAt(place);
        if (this.#call(other).calledAt > until) break;
        if (other > turn && (best === END || other < best)) best = other;
      }
      if (best !== END) return best;
    }
    const unknown = turn < this.known ? this.#unknown.first : this.#unknown.after(turn - this.known);
    if (unknown === END || this.#call(this.known + unknown).calledAt > until) return END;
    return this.known + unknown;
  }

  /** The highest counter of a state from which every pending call can still be reached. */
  get lastCounter(): number {
    const first = this.#byCounter.first;
    return first === END ? Infinity : at(this.#lastCounters, first);
  }

  take(turn: number): void {
    this.#before.push(this.#furthest);
    if (turn >= this.known) {
      this.#unknown.take(turn - this.known);
      this.#unknownSets.add(turn);
      return;
    }
    const place = this.#placeAt(turn);
    this.#byCall.take(place);
    this.#byReturn.take(turn);
    this.#byCounter.take(at(this.#counterPlaceOf, turn));
    this.#furthest = Math.max(this.#furthest, place);
    this.left -= 1;
  }

  /** Undoes the last `take`. */
  putBack(turn: number): void {
    this.#furthest = this.#before.pop() ?? -1;
    if (turn >= this.known) {
      this.#unknown.putBack(turn - this.known);
      this.#unknownSets.removeLast();
      return;
    }
    this.#byCounter.putBack(at(this.#counterPlaceOf, turn));
    this.#byCall.putBack(this.#placeAt(turn));
    this.#byReturn.putBack(turn);
    this.left += 1;
  }

  /**
   * An exact, short key for the set of ordered calls: the furthest place and the missing places below it. A missing
   * call is concurrent with the furthest one, so the concurrency limits the key's length.
   */
  text(): string {
    let text = `${this.#unknownSets.current}:${this.#furthest}`;
    for (let place = this.#byCall.first; place !== END && place < this.#furthest; place = this.#byCall.after(place)) {
      text += `-${place}`;
    }
    return text;
  }

  #call(turn: number): Call<Input, Output> {
    return at(this.calls, turn);
  }

  #turnAt(place: number): number {
    return at(this.#turnOf, place);
  }

  #placeAt(turn: number): number {
    return at(this.#placeOf, turn);
  }
}

/**
 * Numbers the sets of unknown calls that the search has put into an order. These sets are not prefixes, so they have no
 * short key. Storing a set with every visited state would take memory quadratic in the length of the history.
 */
class UnknownSets {
  readonly #numbers = new Map<string, number>([["", 0]]);
  /** The set after each addition: its sorted members and its number. */
  readonly #path: { readonly members: readonly number[]; readonly number: number }[] = [{ members: [], number: 0 }];

  get current(): number {
    return this.#top.number;
  }

  add(turn: number): void {
    const { members } = this.#top;
    const larger = [...members, turn].toSorted((a, b) => a - b);
    const text = larger.join(" ");
    const number = this.#numbers.get(text) ?? this.#numbers.size;
    this.#numbers.set(text, number);
    this.#path.push({ members: larger, number });
  }

  removeLast(): void {
    this.#path.pop();
  }

  get #top(): { readonly members: readonly number[]; readonly number: number } {
    return at(this.#path, this.#path.length - 1);
  }
}

/** Infinities are equal. */
function compare(a: number, b: number): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

function inverse(order: readonly number[]): readonly number[] {
  const places: number[] = Array.from({ length: order.length }, () => 0);
  for (const [place, item] of order.entries()) places[item] = place;
  return places;
}

function at<Item>(items: readonly Item[], index: number): Item {
  const item = items[index];
  if (item === undefined) throw new Error(`nothing at ${index} of ${items.length}`);
  return item;
}
