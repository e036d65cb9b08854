/** The loads beyond a server's capacity, each beside the quiet client. */
import { setTimeout } from "node:timers/promises";
import type { System } from "../../test/support/measuring/system.ts";
import type { Answer } from "./connection.ts";
import type { Crowd } from "./crowd.ts";

interface Stage {
  readonly system: System;
  readonly crowd: Crowd;
  /** The calls a second of callers that each wait for their answer. */
  readonly capacity: number;
  readonly heedsRetryAfter: boolean;
}

interface Result {
  /** What the load's title says, from 0 to 1. */
  readonly share: number;
  /** The calls that have succeeded in each second. */
  readonly successes: readonly number[];
  /** The quiet client's puts count only if they began at or after this time of the machine's clock. */
  readonly resumedAt: number;
}

interface Load {
  readonly title: string;
  readonly run: (stage: Stage) => Promise<Result>;
}

const burstSize = 9_000;

export const loads = {
  pause: { title: "70 % and a pause of 5 s", run: pause },
  twice: { title: "twice the capacity", run: async (stage) => overload(stage, 2) },
  "five-times": { title: "five times the capacity", run: async (stage) => overload(stage, 5) },
  burst: { title: "9,000 at once", run: burst },
} as const satisfies Record<string, Load>;

const meanOf = (values: readonly number[]): number => values.reduce((sum, one) => sum + one, 0) / values.length;

async function offer({ crowd, heedsRetryAfter }: Stage, perSecond: number, seconds: number): Promise<number[]> {
  const askedSeconds = (answer: Answer | null): number =>
    Number(/\r\nretry-after: (\d+)/i.exec(answer?.text ?? "")?.[1] ?? 1);
  return crowd.openLoop(perSecond, seconds, (answer) => 1_000 * (heedsRetryAfter ? askedSeconds(answer) : 1));
}

/** Stops all processes from second 1 to second 6. The share is the goodput of seconds 11 to 16, of the offered rate. */
async function pause(stage: Stage): Promise<Result> {
  const signal = (name: NodeJS.Signals): void => {
    for (const { pid } of stage.system.roots) process.kill(pid, name);
  };
  const perSecond = 0.7 * stage.capacity;
  const offered = offer(stage, perSecond, 16);
  await setTimeout(1_000);
  signal("SIGSTOP");
  await setTimeout(5_000);
  signal("SIGCONT");
  const [resumedAt, successes] = [Date.now(), await offered];
  return { share: meanOf(successes.slice(11)) / perSecond, successes, resumedAt };
}

/** The share is the goodput of seconds 10 to 16, of the capacity. By then, the first calls have used up their time. */
async function overload(stage: Stage, factor: number): Promise<Result> {
  const successes = await offer(stage, factor * stage.capacity, 16);
  return { share: meanOf(successes.slice(10)) / stage.capacity, successes, resumedAt: 0 };
}

/** Each request has its own connection, and is not retried. The share is that of the successes. */
async function burst({ crowd }: Stage): Promise<Result> {
  await crowd.burst(burstSize, 15_000);
  return { share: crowd.attempts.success / burstSize, successes: [], resumedAt: 0 };
}
