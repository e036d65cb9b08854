/** Runs single checks in the real runtime while its process stands still. */
import { expect, inject, it, vi } from "vitest";
import { checks } from "../../support/store/service-examples.ts";
import { ObjectTimers, requestTimer } from "../../../workers/adapters/timers.ts";
import { repeatAfterStalls } from "../../../workers/adapters/check-attempts.ts";
import { runCheck } from "../../../workers/adapters/check-runner.ts";

const server = inject("checkedServer");

const control = {
  allowed: { allowPrivate: true, allowAddresses: true },
  get signal(): AbortSignal {
    return new AbortController().signal;
  },
  mayRequest: (): boolean => true,
  after: requestTimer,
};
const checkOf = (target: string, timeoutMs = 60_000) => ({
  ...checks[1],
  headers: {},
  url: `${server}/${target}`,
  timeoutMs,
});

async function targetThat(behaviour: object): Promise<string> {
  const target = `runner-${crypto.randomUUID()}`;
  await fetch(`${server}/control/${target}`, { method: "PUT", body: JSON.stringify({ body: "", ...behaviour }) });
  return target;
}

it("[S7] a run that is cancelled has no result", async () => {
  const check = checkOf(await targetThat({ status: 200, hangs: true }));
  expect(await runCheck(check, { ...control, signal: AbortSignal.timeout(50) })).toBeNull();
});

it("[S7] a run has no result if no request is left for a redirection", async () => {
  const location = `${server}/${await targetThat({ status: 200 })}`;
  const check = {
    ...checkOf(await targetThat({ status: 302, headers: { location } })),
    followsRedirects: true,
  } as const;
  expect(await runCheck(check, control)).toMatchObject({ status: "passing" });
  expect(await runCheck(check, { ...control, mayRequest: () => false })).toBeNull();
});

it("[S11] a run leaves no timer behind, because an object may have only 10,000", async () => {
  const cancel = vi.fn<() => void>();
  const after = vi.fn(() => cancel);
  const check = checkOf(await targetThat({ status: 200 }));
  expect(await runCheck(check, { ...control, after })).toMatchObject({ status: "passing" });
  expect(after).toHaveBeenCalledExactlyOnceWith(check.timeoutMs, expect.any(Function));
  expect(cancel).toHaveBeenCalledOnce();
});

/** As if the process was suspended: nothing else runs in it. */
function standStill(ms: number): void {
  for (const until = Date.now() + ms; Date.now() < until;);
}

it.each([
  [200, "passing"],
  [500, "critical"],
])("[S7] a check is repeated if its process stood still meanwhile (%d)", async (status, expected) => {
  const target = await targetThat({ status, delayMs: 200 });
  const timers = { clock: () => Date.now(), after: new ObjectTimers().after, otherClock: async () => null };
  const run = repeatAfterStalls(timers, 1000, async () => runCheck(checkOf(target, 1000), control));
  // The request has not left yet.
  standStill(1200);
  expect(await run).toMatchObject({ status: expected });
});
