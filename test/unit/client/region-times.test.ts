/** How the time that a gateway spends on other work is taken off the round trip to each region. */
import { expect, it } from "vitest";
import { transportKey } from "../../../src/client/jobs/jobs-client.ts";
import { regionsRoute } from "../../../src/client/time/region-times.ts";
import { TimeExchanges } from "../../../src/client/time/time-exchanges.ts";
import { scripted, silent, slow, useVirtualTime, within } from "./scripted-server.ts";

useVirtualTime();

it("a duration of the gateway counts one tick less, because two readings a tick apart may be simultaneous", async () => {
  const regions = [
    { region: "near", t1: 1030, t2: 5000, t3: 5000, t4: 1040 },
    { region: "far", t1: 1000, t2: 5040, t3: 5040, t4: 1090 },
  ];
  const clocks = { t2: 1000, now: 1090, tick_ms: 10, regions };
  const { client } = scripted(slow(100, ({ line }) => ({ ...clocks, t1: line.split("=")[1] })));
  const sent = performance.now();
  expect(await within(100, new TimeExchanges(client[transportKey], regionsRoute).exchange())).toMatchObject([
    { region: "near", answer: { t1: sent + 20, t4: sent + 60, tickMs: 10 } },
    { region: "far", answer: { t1: sent, t4: sent + 100, tickMs: 10 } },
  ]);
});

it("[G40] an exchange does not wait behind a burst of other requests for the time", async () => {
  const server = scripted(silent);
  await within(0, Promise.allSettled(Array.from({ length: 300 }, async () => server.client.now())));
  await within(0, new TimeExchanges(server.client[transportKey], regionsRoute).exchange());
  expect(server.requests.at(-1)?.line).toContain("/time/regions");
});
