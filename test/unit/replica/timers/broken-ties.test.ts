/** A replica's search for leases whose checks have failed. */
import { expect, it, vi } from "vitest";
import { setState } from "../../../../src/services/checks/states.ts";
import { deregister } from "../../../../src/services/deregister.ts";
import { putTie } from "../../../../src/services/ties.ts";
import { BrokenTies } from "../../../../src/replica/timers/broken-ties.ts";
import type { Command } from "../../../../src/store/shared/command.ts";
import { instant, leaseId } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { checks, refOf, recordOf, Registry } from "../../../support/store/service-examples.ts";
import { put } from "../../../support/store/driver.ts";

const beat = { ...checks[0], ttlMs: 3_600_000 };
const place = refOf("web", "web-1");

function tied(count: number) {
  const registry = new Registry();
  const register = () =>
    registry.register(
      place,
      { checks: [beat] },
      { indexed: true, initial: { beat: { status: "passing", output: "" } } },
    );
  register();
  for (let at = 0; at < count; at += 1) {
    const lease = leaseId(`session/${at}`);
    registry.do(
      { type: "grant", lease, ttlMs: 3_600_000 },
      putTie(lease, { node: place.node, checks: [beat.check], follower: null }),
    );
  }
  const { driver } = registry;
  const ties = new BrokenTies(driver.store);
  /** Runs events until no timer is left. @param isLost decides about the commands of each event. */
  const settle = (isLost: () => boolean = () => false): number => {
    for (let wakeAt: number | null = driver.now; wakeAt !== null;) {
      driver.now = Math.max(driver.now, wakeAt);
      wakeAt = null;
      const now = instant(driver.now);
      const commands: readonly Command[] = ties.dueCommands({ now, logNow: now, wakeBy: (at) => void (wakeAt = at) });
      if (commands.length > 0 && !isLost()) driver.apply(...commands);
    }
    return driver.store.leases("session/", 1000).length;
  };
  const report = (status: "warning" | "critical") =>
    registry.do(setState({ ...place, ...recordOf() }, beat, { status, output: "" }));
  return { registry, register, settle, report, ties };
}

it("[S14] ends all leases of a critical check, and none of a check that warns", () => {
  const { settle, report } = tied(limits.services.tiePageKeys + 1);
  report("warning");
  expect(settle()).toBe(limits.services.tiePageKeys + 1);
  report("critical");
  expect(settle()).toBe(0);
});

it("[S14] proposes again what was lost", () => {
  const { settle, report } = tied(1);
  report("critical");
  let proposals = 0;
  expect(settle(() => (proposals += 1) === 1)).toBe(0);
});

it("[S14] ends a lease whose check was removed and registered again between two searches", () => {
  const { registry, register, settle } = tied(1);
  registry.do(deregister(place, [beat.check]));
  register();
  expect(settle()).toBe(0);
});

it("[S14] ends a lease whose check has failed in a snapshot", () => {
  const [behind, ahead] = [tied(1), tied(1)];
  expect(behind.settle()).toBe(1);
  ahead.report("critical");
  const { store } = behind.registry.driver;
  const snapshot = ahead.registry.driver.store.openSnapshot();
  store.beginLoad();
  let cursor: string | null = null;
  do {
    const page = snapshot.page(cursor);
    if (page.type !== "page") throw new Error(page.type);
    expect(store.loadPage(page.rows)).toBeNull();
    cursor = page.next;
  } while (cursor !== null);
  expect(store.endLoad()).toBeNull();
  expect(behind.settle()).toBe(0);
});

it("reads nothing after a change of another key", () => {
  const { registry, settle } = tied(1);
  settle();
  const list = vi.spyOn(registry.driver.store, "list");
  registry.do(put("key", "value"));
  settle();
  expect(list).not.toHaveBeenCalled();
});

it("sets no timer in a namespace without ties", () => {
  const { registry, report, ties } = tied(0);
  const now = instant(registry.driver.now);
  const wakeBy = vi.fn<(at: number) => void>();
  for (const status of ["warning", "critical"] as const) {
    report(status);
    ties.dueCommands({ now, logNow: now, wakeBy });
  }
  expect(wakeBy).not.toHaveBeenCalled();
});
