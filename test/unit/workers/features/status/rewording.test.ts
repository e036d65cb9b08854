/** The signals judge a warning by its fields. So they must agree with each other, whatever its message says. */
import * as v from "valibot";
import { expect, it } from "vitest";
import { headlineOf, regionsOf, summaryOf } from "../../../../../console/views/overview/health.ts";
import {
  namespacesFinding,
  regionsFinding,
  setBackFinding,
  wrongListFinding,
} from "../../../../../src/cli/doctor/overview.ts";
import { isLostMajority } from "../../../../../src/cli/doctor/session.ts";
import { statusSchema } from "../../../../../src/cli/doctor/status.ts";
import type { AttentionItemJson, StatusJson } from "../../../../../src/client/json-types.ts";
import { warning, warningKinds, type Warning } from "../../../../../src/support/text/warnings.ts";
import { serverItems } from "../../../../../workers/features/status/routes/attention-server.ts";
import { listed } from "../../../../../workers/features/status/routes/summary.ts";
import { reasonsOf } from "../../../../../workers/features/status/routes/reasons.ts";
import { Site } from "./monitored-site.ts";

/** Each phrase by which a message could be mistaken for that of another kind. */
const misleading = [
  "SYNOD_REGIONS lacks a list",
  "weur has missed decisions",
  "a majority of the acceptors has lost its data: run `synod recover DIR`",
  "no majority of the acceptors can vote",
  "the scheduled backup has failed",
  "writes that add data are refused, because the database is full",
  "the clocks were set back behind the median",
  "the Cloudflare account has reached a limit",
  "the namespace has new acceptors, which share the data centre",
  "the replica in weur does not answer",
  "alles in Ordnung",
];

async function healthyStatus(): Promise<StatusJson> {
  const site = new Site();
  await site.must("PUT /kv/a", "1");
  return site.must<StatusJson>("GET /status");
}

/** Everything that the monitor, the list, the doctor and the console make of one warning, apart from its words. */
function judged(healthy: StatusJson, one: Warning) {
  const status: StatusJson = { ...healthy, ...listed([one]) };
  const items = serverItems(status) as readonly AttentionItemJson[];
  const ofShop = new Map([["shop", [one]]]);
  const findings = [
    regionsFinding(v.parse(statusSchema, status)),
    namespacesFinding(ofShop, v.parse(statusSchema, healthy)),
    setBackFinding(ofShop),
    wrongListFinding(ofShop),
  ];
  return {
    items: items.map(({ message: _message, notes, ...fields }) => ({ ...fields, notes: notes?.length })),
    findings: findings.map((finding) => finding && { ...finding, detail: "" }),
    reasons: reasonsOf([one], "shop").length,
    needsRecovery: isLostMajority(one),
    headline: headlineOf(summaryOf(status), { items, filtered: false, region: null, ageMs: null }),
    regions: regionsOf(status).map(({ state }) => state),
  };
}

it("[G58] a reworded message changes no verdict, and each signal gives a kind the same severity", async () => {
  const healthy = await healthyStatus();
  for (const kind of warningKinds()) {
    const plain = warning(kind, "", { region: "weur" });
    const verdicts = judged(healthy, plain);
    for (const message of misleading)
      expect(judged(healthy, { ...plain, message }), `${kind}: ${message}`).toEqual(verdicts);

    const isCritical = plain.severity === "critical";
    expect(verdicts.reasons, kind).toBe(isCritical ? 1 : 0);
    expect(verdicts.items, kind).toMatchObject([{ severity: plain.severity }]);
    expect(verdicts.headline.tone, kind).toBe(isCritical ? "bad" : "warn");
    expect(
      verdicts.findings.slice(1).some((finding) => finding?.result === "failed"),
      kind,
    ).toBe(isCritical || kind === "stalled-replica");
  }
});
