/**
 * Compares Synod's rates with a rival's. Each gets one turn in every round, in alternating order, and a ratio is that of one
 * round's turns. So a change of the machine's speed affects both alike.
 */
import { setTimeout } from "node:timers/promises";
import { median } from "../test/support/measuring/report.ts";
import { progress, whole, type Ratio, type Table } from "./run.ts";

export type Turn<Result> = (round: number) => Promise<Result>;

/** After a burst, acceptors write the rows that they have put off (SPEC D6). That must not slow down the rival's turn. */
export const letSettle = async (): Promise<void> => setTimeout(1_000);

/** @returns the results of each side, by round. */
export async function inTurns<Result>(rounds: number, sides: readonly Turn<Result>[]): Promise<Result[][]> {
  const all = sides.map((turn) => ({ turn, results: [] as Result[] }));
  for (let round = 0; round < rounds; round += 1) {
    for (const { turn, results } of round % 2 === 0 ? all : all.toReversed()) results.push(await turn(round));
  }
  return all.map(({ results }) => results);
}

export const medianRatio = (own: readonly number[], other: readonly number[]): number =>
  median(own.map((value, round) => value / (other[round] ?? Number.NaN)));

/** The rows of one table. */
export class Comparison {
  readonly #name: string;
  readonly #rival: string;
  readonly #rounds: number;
  readonly #rows: (readonly string[])[] = [];
  readonly ratios: Ratio[] = [];

  constructor(name: string, rival: string, rounds: number) {
    [this.#name, this.#rival, this.#rounds] = [name, rival, rounds];
  }

  /** @param sides Synod's turn, and the rival's if it has the feature. Each returns its rate. */
  async add(load: string, clients: number, sides: readonly Turn<number>[]): Promise<void> {
    progress(`${this.#name}: ${load}, ${clients}`);
    const [own = [], rival] = await inTurns(this.#rounds, sides);
    const ratio = medianRatio(own, rival ?? []);
    if (rival !== undefined) this.ratios.push({ group: this.#name, load, clients, ratio });
    const compared = rival === undefined ? ["", ""] : [whole(median(rival)), ratio.toFixed(2)];
    this.#rows.push([load, whole(clients), whole(median(own)), ...compared]);
  }

  /** The table by its name, or nothing if nothing was measured. */
  get tables(): Readonly<Record<string, Table>> {
    if (this.#rows.length === 0) return {};
    const rows = this.#rows.map((row, at) => (row[0] === this.#rows[at - 1]?.[0] ? row.with(0, "") : row));
    return { [this.#name]: [["Per second", "Clients", "Synod", this.#rival, "Ratio"], ...rows] };
  }
}
