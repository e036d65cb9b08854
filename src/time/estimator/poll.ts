/**
 * The polling interval, after chrony's `sourcestats`: the interval grows while a straight line still predicts the
 * offset. Many usable samples lengthen the interval, and few shorten it twice as fast. A prediction error above the
 * uncertainty shortens it at once. Pure.
 */
import type { Random } from "../../support/random.ts";

/** The number of samples that the regression line should be based on. */
const targetSamples = 8;
/** The random part of each pause, which keeps clients from polling at the same time. */
const jitter = 0.02;

export class PollInterval {
  readonly #min: number;
  readonly #max: number;
  readonly #random: Random;
  /** The interval as log2 of seconds. It may have a fraction. */
  #exponent: number;

  constructor(min: number, max: number, random: Random) {
    this.#min = min;
    this.#max = max;
    this.#random = random;
    this.#exponent = min;
  }

  get milliseconds(): number {
    return 2 ** this.#exponent * 1000;
  }

  /** The next pause in ms: the interval with random jitter. */
  draw(): number {
    return this.milliseconds * (1 + jitter * (2 * this.#random.next() - 1));
  }

  /**
   * @param samples the number of samples that the line is based on.
   * @param predictionError the difference between the last measurement and its prediction.
   * @param radius the measurement's uncertainty.
   */
  learn(samples: number, predictionError: number, radius: number): void {
    let change = (samples / targetSamples - 1) / targetSamples;
    if (change < 0) change *= 2;
    if (predictionError > radius) change = Math.min(change, -Math.log2(predictionError / radius));
    this.#set(this.#exponent + change);
  }

  /** Returns to the shortest interval after a problem. */
  hurry(): void {
    this.#set(this.#min);
  }

  #set(exponent: number): void {
    this.#exponent = Math.min(Math.max(exponent, this.#min), this.#max);
  }
}
