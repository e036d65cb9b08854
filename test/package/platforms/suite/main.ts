/**
 * The client's suite for every runtime, with real timers and the runtime's own `fetch`. `test/e2e/client` checks
 * exact moments in virtual time, which only Vitest can do.
 */
import { Synod } from "synod";
import { calls } from "./calls.ts";
import { leases } from "./leases.ts";
import type { Cases, Fixture, FaultControl } from "./fixture.ts";
import { restart } from "./restart.ts";
import { watches } from "./watches.ts";

const caseTimeoutMs = 90_000;

/** @param omitted beginnings of titles. @returns for each title `passed`, or the failure. */
export async function runSuite(controlUrl: string, omitted: readonly string[]): Promise<Record<string, string>> {
  const cases = Object.entries({ ...calls, ...leases, ...watches, ...restart });
  return runCases(
    controlUrl,
    cases.filter(([title]) => !omitted.some((start) => title.startsWith(start))),
  );
}

/** For a framework's route. @returns `passed`, or the failure. */
export async function runRestart(controlUrl: string): Promise<string> {
  return Object.values(await runCases(controlUrl, Object.entries(restart))).join();
}

async function runCases(
  controlUrl: string,
  cases: readonly [string, Cases[string]][],
): Promise<Record<string, string>> {
  const control = new Proxy({} as FaultControl, {
    get:
      (_, name: string) =>
      async (...args: readonly unknown[]) =>
        (await fetch(`${controlUrl}/${name}`, { method: "POST", body: JSON.stringify(args) })).json(),
  });
  const results: Record<string, string> = {};
  // Node has no such event, and ends the process instead.
  (globalThis as Partial<EventTarget>).addEventListener?.("unhandledrejection", (event) => {
    results["no rejection is unhandled"] = String((event as { readonly reason?: unknown }).reason);
  });
  for (const [title, check] of cases) {
    const fixture = await fixtureOn(control);
    results[title] = await new Promise<string>((resolve) => {
      const timer = setTimeout(() => resolve("timed out"), caseTimeoutMs);
      void check(fixture)
        .then(() => "passed", String)
        .then(resolve)
        .finally(() => clearTimeout(timer));
    });
    // After a success the clients stay open, because the process must end without `close`.
    if (results[title] !== "passed") for (const one of [fixture.client, fixture.other]) one.close();
  }
  return results;
}

async function fixtureOn(control: FaultControl): Promise<Fixture> {
  const opened = await control.open();
  const { url, direct, namespace } = opened;
  const options = { namespace, timeout: 60 };
  const ask: Fixture["ask"] = async (method, path, body) => {
    const sent =
      body === undefined ? {} : { headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
    return (await (await fetch(`${direct}/ns/${namespace}${path}`, { method, ...sent })).json()) as Record<
      string,
      unknown
    >;
  };
  return { ...opened, control, ask, client: new Synod(url, options), other: new Synod(direct, options) };
}
