/** The counts that may be clearly worse than in the best release. An entry that is no longer needed fails its drill. */
import type { Counts } from "./run.ts";
import type { drills } from "./table.ts";

interface Accepted {
  readonly drill: keyof typeof drills;
  readonly atMost: Partial<Counts>;
  readonly reason: string;
}

export const accepted: readonly Accepted[] = [
  {
    drill: "steady reads, after an outage of 5 s",
    atMost: { slow: 50 },
    reason:
      "Lost requests fill the window until they time out. 0.6.0 has no window, so its bursts fail on a slow line.",
  },
  {
    drill: "steady puts, a slow line",
    atMost: { failed: 80 },
    reason:
      "The program sends a third more than the line carries, and a few attempts time out before the window fits. " +
      "0.7.0 shrinks it to a quarter at the first slow answer, and so fails up to half of the calls of a slow server.",
  },
  {
    drill: "steady puts with a short timeout, a slow line",
    atMost: { failed: 720 },
    reason: "The same overload. With less time for each call, every release fails about half of them or more.",
  },
  {
    drill: "one route hangs everywhere",
    atMost: { far: 360 },
    reason:
      "The calls that move still succeed. 0.7.0 keeps them near, but goes on using an instance that hangs on writes.",
  },
];
