/** A small model of a pause under load. Time is virtual. The slow files of this folder have the other loads. */
import { beforeEach, it } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { expectRecovery } from "./recovery.ts";

beforeEach(digestAtOnce);

it("[G72] 200 gateways with 500 proposals a second recover from a pause of 5 s", async () => {
  const load = { kind: "proposals", perSecond: 500, gateways: 200, client: "fixed retries", pauseMs: 5_000 } as const;
  await expectRecovery({ ...load, scale: 100, forMs: 50_000 });
});
