/** The fixtures and assertions of the suite's cases. Uses only web standards, because it runs in every runtime. */
import type { Synod } from "synod";

/** Faults and observations of the network between `client` and Synod. `../fault-control.ts` implements it. */
export interface FaultControl {
  open(): Promise<{ readonly url: string; readonly direct: string; readonly namespace: string }>;
  /** @param times the number of requests that fail. Default: all. */
  fail(fault: "lose" | "refuse" | "hang", times?: number): Promise<void>;
  heal(): Promise<void>;
  /** Swallows all bytes of answers until the next request. */
  silence(): Promise<void>;
  cut(): Promise<void>;
  endAnswers(): Promise<void>;
  /** The statuses of the requests whose path contains the text. 0 means unanswered. */
  statuses(text: string): Promise<readonly number[]>;
  /** Resolves when all of these requests have ended. */
  ended(text: string): Promise<void>;
  unusedUrl(): Promise<string>;
  /** Kills Synod, and starts it at the same address. */
  restart(data: "kept" | "emptied"): Promise<void>;
}

export interface Fixture extends Awaited<ReturnType<FaultControl["open"]>> {
  readonly control: FaultControl;
  readonly client: Synod;
  /** Reaches Synod without faults, as `ask` does. */
  readonly other: Synod;
  readonly ask: (method: string, path: string, body?: object) => Promise<Readonly<Record<string, unknown>>>;
}

export type Cases = Readonly<Record<string, (fixture: Fixture) => Promise<void>>>;

export function same(actual: unknown, expected: unknown): void {
  const [is, should] = [actual, expected].map((value) => JSON.stringify(value));
  if (is !== should) throw new Error(`expected ${should}, got ${is}`);
}

/** The error with which `work` rejects. */
export const failureOf = async (work: Promise<unknown>): Promise<Readonly<Record<string, unknown>>> =>
  work.then(
    (value) => Promise.reject(new Error(`expected a rejection, got ${JSON.stringify(value)}`)),
    (error: unknown) => error as Readonly<Record<string, unknown>>,
  );

export const codeOf = async (work: Promise<unknown>): Promise<unknown> => (await failureOf(work))["code"];

export async function until(isSo: () => boolean | Promise<boolean>): Promise<void> {
  for (let tries = 0; !(await isSo()); tries += 1) {
    if (tries === 1_000) throw new Error(`never true: ${String(isSo)}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
