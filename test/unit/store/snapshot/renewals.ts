/** Makes gaps in the log of a store by renewing a lease. */
import { renew, type Driver } from "../../../support/store/driver.ts";

export function renewOften(driver: Driver, times: number): void {
  for (let n = 0; n < times; n += 1) {
    driver.now += 100;
    driver.one(renew("L"));
  }
}
