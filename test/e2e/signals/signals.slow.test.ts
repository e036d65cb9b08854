/** Further commands name the faults of `signals.test.ts`. Each check of the doctor waits for its timeout during an outage. */
import { describe, expect, it } from "vitest";
import { bridgeFlags, expire, faults, outputOf, withFault } from "./faults.ts";
import { useSites } from "./site.ts";

const startSite = useSites();

it.for(faults)("[G58] synod doctor names $name, until it ends", async (fault, context) => {
  const site = await withFault(startSite, fault, context, async (faulty) => {
    expect(await outputOf(faulty.start(["doctor", "--timeout", "10"]))).toMatch(fault.warning);
  });
  const doctor = site.start(["doctor", "--timeout", "300"]);
  expect(await doctor.ended, doctor.said()).toBe(0);
  expect(doctor.said()).not.toMatch(fault.warning);
});

describe("an API token that ends", () => {
  it("[G57] is named by the other commands that keep running", async () => {
    const site = await startSite();
    const token = await site.createToken("commands");
    const check = site.start(["check", "--node", "host"], token);
    const lock = site.start(["lock", "a", "--ttl", "10", "--", "sh", "-c", "echo held; exec sleep 1000"], token);
    await expect.poll(() => check.said() + lock.said()).toMatch(/no checks yet[^]*held/);

    await expire(site);
    const ntp = site.start(["ntp", ...bridgeFlags(site), "--regions", "wnam,enam,weur"], token);
    await expect.poll(ntp.said).toContain("answers 401: the API token is");
    await expect.poll(check.said).toMatch(/the token .*\(set SYNOD_TOKEN\)/);
    expect(await outputOf(lock)).toMatch(/the lock a is lost/);
    expect(lock.said()).not.toContain("option `token`");
  });
});
