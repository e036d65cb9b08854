/**
 * A Checker is the object that runs a region's health checks. This class is a standby Checker in another region, while
 * it waits (SPEC S10). It runs no check, and expects reports from the Checker in charge. If no report arrives in time,
 * it writes a takeover record to the log. The end of the wait is stored as the alarm, so the object may be evicted.
 */
import { limits } from "../../../src/support/limits.ts";
import { newStandby, silenceMs, type Standby } from "../../../src/services/checks/standby.ts";
import type { CheckerStorage } from "./checker-storage.ts";
import type { ObjectAddress } from "../../adapters/port.ts";
import { listChecks, takeOver } from "../../features/services/check-duty.ts";
import { handOver, standbysOf } from "../../features/services/checkers.ts";
import { regionsOf } from "../../replica-client/current-regions.ts";
import { pause } from "../../context.ts";
import type { CheckerPlatform } from "./checker-platform.ts";

export class WaitingStandby {
  readonly #storage: CheckerStorage;
  readonly #platform: CheckerPlatform;
  /** Counts the reports, so that a report that arrives during a takeover cancels the takeover. */
  #reports = 0;
  /** How many tries are left to pass the announcement of a new check on to the region's own Checker. */
  #relaysLeft = 0;
  #announcedAt = -Infinity;

  constructor(storage: CheckerStorage, platform: CheckerPlatform) {
    this.#storage = storage;
    this.#platform = platform;
  }

  /** Notes that a check is about to be registered. Shortens the wait, because the Checker in charge may fail now. */
  async arm(address: ObjectAddress, now: number): Promise<void> {
    const rows = this.#storage.load();
    if (rows?.standby?.waitMs !== newStandby.waitMs || rows.armedUntil < now + limits.services.checkArmMs) {
      this.#platform.transaction(() => {
        this.#storage.arm(address, now + 2 * limits.services.checkArmMs);
        this.#storage.standBy(address, { ...newStandby, record: rows?.standby?.record ?? null });
      });
    }
    this.#announcedAt = now;
    const at = now + this.#silenceMs(address, newStandby);
    if (((await this.#platform.getAlarm()) ?? Infinity) > at) await this.#platform.setAlarm(at);
    const isRelaying = this.#relaysLeft > 0;
    this.#relaysLeft = Math.ceil((2 * newStandby.waitMs) / limits.services.checkAgainMs);
    if (!isRelaying) this.#platform.afterwards(this.#relay(address));
  }

  /**
   * Passes the announcement of a new check on to the region's own Checker, which may only be restarting. If the
   * announcement does not arrive, the new check does not run until this standby takes over.
   */
  async #relay(address: ObjectAddress): Promise<void> {
    const [context, { standbyFor = "" }] = [this.#platform.contextOf(address), address];
    for (; this.#relaysLeft > 0; this.#relaysLeft -= 1) {
      if ((await context.transport.call("checker", context.address(standbyFor), "", limits.log.callMs)) !== null) break;
      await pause(context, limits.services.checkAgainMs);
    }
    this.#relaysLeft = 0;
  }

  /** Starts the wait again, because another Checker has reported, or has removed this standby's takeover record. */
  async begin(address: ObjectAddress, reported: Standby, now: number): Promise<void> {
    this.#reports += 1;
    // A report right after the announcement of a new check may predate it, so the shortest wait stays.
    const standby = Math.abs(now - this.#announcedAt) < limits.log.callMs ? newStandby : reported;
    const known = this.#storage.load()?.standby ?? null;
    if (known?.record !== standby.record || known.waitMs !== standby.waitMs) {
      this.#platform.transaction(() => {
        this.#storage.drop();
        this.#storage.arm(address, 0);
        this.#storage.standBy(address, standby);
      });
    }
    await this.#platform.setAlarm(now + this.#silenceMs(address, standby));
  }

  #silenceMs(address: ObjectAddress, standby: Standby): number {
    const standbys = standbysOf(regionsOf(this.#platform.contextOf(address)), address.standbyFor ?? "");
    return silenceMs(standby, Math.max(0, standbys.indexOf(address.region)));
  }

  /** The stored state. It must be read again after each await, because `arm` may have changed it. */
  #stored(): { readonly armedUntil: number; readonly standby: Standby } {
    const rows = this.#storage.load();
    return { armedUntil: rows?.armedUntil ?? 0, standby: rows?.standby ?? newStandby };
  }

  /** The wait has passed without a report. Takes the checks over, waits again, or ends if no standby is needed. */
  async end(address: ObjectAddress): Promise<void> {
    const [reports, context, requestedAt] = [this.#reports, this.#platform.contextOf(address), this.#platform.now()];
    const { region: own, standbyFor: region = "" } = address;
    const found = await listChecks(context, region, "linearizable", null).catch(() => null);
    // M24: after a change of regions, only this standby may know of the checks. So it tells the new Checkers first.
    const isNeeded = found !== null && found.checks.length > 0 && standbysOf(found.regions, region).includes(own);
    const others = found === null ? [] : [...found.others, ...(found.checks.length > 0 ? [region] : [])];
    const mayEnd = !isNeeded && (await handOver(context, others)) && this.#stored().armedUntil <= requestedAt;
    if (this.#reports !== reports) return;
    // Waits again if the list could not be read, or if it is too early to end: a new check may not be stored yet.
    if (found === null || (!isNeeded && !mayEnd)) {
      return this.#platform.setAlarm(this.#platform.now() + this.#silenceMs(address, this.#stored().standby));
    }
    if (mayEnd) return this.#platform.transaction(() => this.#storage.drop());
    const { takeover } = found;
    // The record is there already if an earlier write had an unknown outcome.
    const record =
      takeover?.by === own ? takeover.revision : await takeOver(context, region, own, takeover).catch(() => null);
    if (this.#reports !== reports) return undefined;
    const { standby } = this.#stored();
    this.#storage.standBy(address, { ...standby, record });
    // The takeover begins after one more wait. Until then the Checker in charge can remove the record.
    return this.#platform.setAlarm(this.#platform.now() + standby.waitMs);
  }
}
