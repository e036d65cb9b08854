/** Runs single checks in the real runtime while its process stands still. */
import { expect, inject, it, onTestFinished, vi } from "vitest";
import { isFailure } from "../../../src/services/checks/check-results.ts";
import { checks } from "../../support/store/service-examples.ts";
import { ObjectTimers, requestTimer } from "../../../workers/adapters/timers.ts";
import { repeatAfterStalls } from "../../../workers/objects/checker/check-attempts.ts";
import { runCheck } from "../../../workers/objects/checker/check-runner.ts";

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

it.each([
  [false, 200, "passing", false, "200"],
  [false, 500, "critical", false, 'Add "allow_custom_ports"'],
  [true, 500, "critical", true, "500"],
])(
  "[S7] with allow_custom_ports %s, the status %d at a port is %s, and a failure: %s",
  async (has, code, status, fails, text) => {
    const check = checkOf(await targetThat({ status: code }));
    vi.stubGlobal("Cloudflare", { compatibilityFlags: { ...Cloudflare.compatibilityFlags, allow_custom_ports: has } });
    onTestFinished(() => void vi.unstubAllGlobals());
    const state = await runCheck(check, control);
    expect(state).toEqual({ status, output: expect.stringContaining(text) as string });
    expect(state && isFailure(check, state)).toBe(fails);
  },
);

it("[S7] without allow_custom_ports, a check at the default port can still fail", async () => {
  vi.stubGlobal("Cloudflare", { compatibilityFlags: { ...Cloudflare.compatibilityFlags, allow_custom_ports: false } });
  vi.stubGlobal("fetch", async () => new Response(null, { status: 500 }));
  onTestFinished(() => void vi.unstubAllGlobals());
  const check = { ...checkOf(""), url: "http://127.0.0.1/health" };
  const state = await runCheck(check, control);
  expect([state?.output, state && isFailure(check, state)]).toEqual([expect.stringContaining("500"), true]);
});

it("[S7] a request that the runtime refuses to build is no failure of the target", async () => {
  const check = { ...checkOf(await targetThat({ status: 200 })), method: "GET", body: "text" };
  const state = await runCheck(check, control);
  expect([state?.status, state && isFailure(check, state)]).toEqual(["critical", false]);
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
