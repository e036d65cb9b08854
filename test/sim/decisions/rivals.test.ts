/** Many gateways propose values for one decision at once. */
import { describe, expect, it } from "vitest";
import { first, type Gateway } from "../../unit/workers/features/regions/deployment.ts";
import { hanging, warmed, warmGateway } from "../../unit/workers/features/decisions/observing.ts";

describe("rivals", () => {
  it.each([
    { rivals: 2, hangs: true, mostMs: 500 },
    { rivals: 100, hangs: false, mostMs: 1_000 },
    { rivals: 100, hangs: true, mostMs: 1_500 },
  ])("[P8] in $rivals isolates end within $mostMs ms (a region hangs: $hangs)", async ({ rivals, hangs, mostMs }) => {
    const { deployment } = await warmed();
    const gateways: Gateway[] = [];
    for (let at = 0; at < rivals; at += 1) gateways.push(await warmGateway(deployment, first[at % 3] ?? ""));
    if (hangs) deployment.fate = hanging("weur");
    for (const gapMs of [0, 1, 5, 20]) {
      const racing = gateways.map(async (gateway, at) => {
        await deployment.sleep(at * gapMs);
        return gateway.start(`PUT /decisions/race${gapMs}`, `v${at}`);
      });
      const results = await deployment.until(Promise.all(racing));
      expect(new Set(results.map(({ json }) => json["value"])).size).toBe(1);
      expect(results.filter(({ status }) => status === 201)).toHaveLength(1);
      expect(Math.max(...results.map(({ tookMs }) => tookMs))).toBeLessThan(mostMs);
    }
  });
});
