/** Compares what the library has reported about each write with the write's effects in the log. Checks G6 and G7. */
import { SynodError, type Outcome } from "../../../src/client/index.ts";
import { violated } from "../violated.ts";
import type { World } from "../world.ts";
import type { Truth } from "./truth.ts";

interface Report {
  readonly outcome: Outcome;
  /** The store's revision when the call ended. */
  readonly revision: number;
  readonly text: string;
  /** How many writes had begun by then. */
  readonly begun: number;
  /** See `isExcused`. */
  readonly wasExcused: boolean;
}

/**
 * The one exception of G6 and G7. A proxy has doubled the request, so the client knows nothing of the second copy. The
 * first copy got a refusal that Synod may not have stored, so the second can still take effect.
 * @param text a part of the request's body.
 * @param doubled the bodies of the requests that a proxy has repeated.
 */
export function isExcused(result: unknown, text: string, doubled: readonly string[]): boolean {
  if (!SynodError.is(result) || result.outcome !== "not-applied") return false;
  // The checker has its own list, so that a mistake in the library's list excuses nothing. A call also ends as
  // `deadline` and `not-applied` if its time is over between attempts that got 429 or 503.
  const mayBeUnstored =
    [401, 403, 413, 429].includes(result.status) || result.status >= 500 || result.code === "deadline";
  return mayBeUnstored && doubled.some((body) => body.includes(text));
}

export class Writes {
  readonly #world: World;
  readonly #truth: Truth;
  readonly #doubled: readonly string[];
  /** In the order of their calls. */
  readonly #begun: { readonly process: string; readonly mark: string }[] = [];
  readonly #reports = new Map<string, Report>();
  /** The revisions at which each mark took effect. */
  readonly #effects = new Map<string, number[]>();

  /** @param doubled the bodies of the requests that a proxy has repeated. */
  constructor(world: World, truth: Truth, doubled: readonly string[]) {
    this.#world = world;
    this.#truth = truth;
    this.#doubled = doubled;
  }

  /** The outcome that a result states, as far as the library can know it. @param text a part of the request's body. */
  outcomeOf(result: unknown, text: string): Outcome {
    if (!(result instanceof Error)) return "applied";
    if (!SynodError.is(result)) return "unknown";
    return isExcused(result, text, this.#doubled) ? "unknown" : (result.outcome ?? "unknown");
  }

  /** A call begins. */
  begin(process: string, mark: string): void {
    this.#begun.push({ process, mark });
  }

  /** A call has ended. @param result what it returned or threw. */
  report(mark: string, result: unknown, outcome = this.outcomeOf(result, mark)): void {
    const text = SynodError.is(result) ? `${result.code}, ${outcome}` : outcome;
    this.#world.count(`write-${result instanceof Error ? outcome : "succeeded"}`, `${mark} ${text}`);
    // Only `outcomeOf` turns the library's `not-applied` into `unknown`.
    const wasExcused = outcome === "unknown" && SynodError.is(result) && result.outcome === "not-applied";
    this.#reports.set(mark, { outcome, revision: this.#truth.revision, text, begun: this.#begun.length, wasExcused });
  }

  addEffect(mark: string, revision: number): void {
    this.#effects.set(mark, [...this.effectsOf(mark), revision]);
  }

  effectsOf(mark: string): readonly number[] {
    return this.#effects.get(mark) ?? [];
  }

  /** At the end of the run. */
  check(): void {
    for (const [mark, revisions] of this.#effects)
      if (revisions.length > 1) violated("G6", `${mark} took effect more than once: at ${revisions.join(", ")}`);
    for (const [mark, { outcome, revision, text, wasExcused }] of this.#reports) {
      const [at] = this.effectsOf(mark);
      if (outcome === "not-applied" && at !== undefined)
        violated("G7", `${mark} was reported as ${text}, and took effect at revision ${at}`);
      if (outcome === "applied" && (at === undefined || at > revision))
        violated("G7", `${mark} was reported as ${text}, but had not taken effect`);
      if (wasExcused && at !== undefined) this.#world.count("doubled-write-excused", `${mark} ${text}`);
      else if (outcome === "unknown")
        this.#world.count(at === undefined ? "unknown-without-effect" : "unknown-with-effect");
    }
    for (const { process, mark } of this.#begun) this.#checkOrder(process, mark);
  }

  /** No write takes effect after one that its process began when the first had ended, whatever its outcome. */
  #checkOrder(process: string, mark: string): void {
    if (this.#reports.get(mark)?.wasExcused === true) return;
    const [at = 0] = this.effectsOf(mark);
    const later = this.#begun.slice(this.#reports.get(mark)?.begun ?? Infinity);
    const undone = later.find((one) => one.process === process && this.effectsOf(one.mark).some((other) => other < at));
    if (undone !== undefined) violated("G6", `${mark} took effect at revision ${at}, after the later ${undone.mark}`);
  }
}
