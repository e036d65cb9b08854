/**
 * Reads the elements over which a workflow step with `each` iterates, in chunks. Each chunk becomes one job, a "part"
 * of the step. The elements come from one list or number, from a list in each result of another step with `each`, or
 * are such a step's results. A cursor always gives the same chunk, so a retry finds its parts at the same indexes.
 * A chunk never has elements of two lists. A failed job that the other step has tolerated gives no elements.
 */
import { utf8Length } from "../../../support/bytes.ts";
import { keepDigits } from "../../../support/json/json-numbers.ts";
import { limits } from "../../../support/limits.ts";
import { isList, isWhole, parseJson } from "../../../support/json/json-shape.ts";
import { hasEach, valueAt, type Each } from "./definition.ts";
import type { OpenRun } from "./open-run.ts";
import type { ElementCursor } from "./record.ts";

export interface ElementChunk {
  /** The elements as JSON texts. There are none if the list is empty, or if the source's parts have failed. */
  readonly elements: readonly string[];
  readonly next: ElementCursor | null;
}

export const tooManyParts = `a step may have at most ${limits.jobs.stepParts} jobs: use a larger chunk`;

export class Elements {
  readonly #run: OpenRun;
  readonly #each: Each;
  readonly #size: number;
  /** If the elements come from another step with `each`: the number of that step's parts. Otherwise null. */
  readonly #parts: number | null;
  #parsed: { readonly result: number; readonly value: unknown } | null = null;

  constructor(run: OpenRun, each: Each) {
    const [source] = each.path;
    this.#run = run;
    this.#each = each;
    this.#size = each.chunk ?? 1;
    this.#parts = run.definitions.some((step) => step.name === source && hasEach(step)) ? run.step(source).parts : null;
  }

  /** @returns the chunk that begins at the cursor, or why the step fails. */
  at(cursor: ElementCursor): ElementChunk | string {
    if (this.#parts === 0) return { elements: [], next: null };
    const areResults = this.#parts !== null && this.#each.path.length === 1;
    return areResults ? this.#ofResults(cursor[0]) : this.#ofList(cursor);
  }

  /** The start of the list that follows the cursor's list. Null if that is the last one. */
  nextList([result]: ElementCursor): ElementCursor | null {
    return this.#startOf(result + 1);
  }

  #ofResults(first: number): ElementChunk {
    const elements: string[] = [];
    const end = Math.min(first + this.#size, this.#parts ?? 0);
    let index = first;
    for (let bytes = 0; index < end; index += 1) {
      const { state, result } = this.#run.resolvedPart(this.#each.path[0], index);
      if (state !== "done") continue;
      bytes += utf8Length(result) + 1;
      if (bytes > limits.jobs.chunkBytes) break;
      elements.push(result);
    }
    return { elements, next: this.#startOf(index) };
  }

  #ofList([result, offset]: ElementCursor): ElementChunk | string {
    const value = this.#listIn(result);
    const length = isList(value) ? value.length : value;
    if (!isWhole(length, 0, Number.MAX_SAFE_INTEGER)) {
      const path = `${this.#each.path.join(".")}${this.#parts === null ? "" : ` of part ${result}`}`;
      return `${path} ${value === undefined ? "does not exist" : "is neither a list nor a whole number"}`;
    }
    if (length > this.#size * limits.jobs.stepParts) return tooManyParts;
    const end = Math.min(offset + this.#size, length);
    const elements: string[] = [];
    for (let at = offset; at < end; at += 1) elements.push(isList(value) ? JSON.stringify(value[at]) : String(at));
    return { elements, next: end < length ? [result, end] : this.#startOf(result + 1) };
  }

  #listIn(result: number): unknown {
    if (this.#parsed?.result === result) return this.#parsed.value;
    const [source, ...fields] = this.#each.path;
    const part = this.#parts === null ? null : this.#run.resolvedPart(source, result);
    if (part !== null && part.state !== "done") return [];
    const text = part?.result ?? this.#run.resultOf(source);
    const whole = parseJson(text);
    this.#parsed = { result, value: valueAt(whole, fields) };
    if (keepsLongNumbers(this.#run)) keepDigits(whole, text);
    return this.#parsed.value;
  }

  #startOf(result: number): ElementCursor | null {
    return result < (this.#parts ?? 1) ? [result, 0] : null;
  }
}

// --- logs from before 0.3.0, which must replay as they did then ---

/** Before 0.3.0, long numbers in an element were rounded. */
const keepsLongNumbers = (run: OpenRun): boolean => run.work.hasJobRows;
