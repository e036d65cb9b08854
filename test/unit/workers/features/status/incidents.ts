/** The incidents that `/monitor` must report or ignore, and the check of its verdicts. */
import { expect, onTestFinished } from "vitest";
import type { AttentionJson, StatusJson } from "../../../../../src/client/json-types.ts";
import { digestAtOnce } from "../../../../support/gateway/http.ts";
import { first } from "../regions/deployment.ts";
import { dayMs, Site } from "./monitored-site.ts";

interface Incident {
  readonly name: string;
  readonly cause: (site: Site) => unknown;
  readonly repair?: (site: Site) => unknown;
  /** Absent if the monitor must stay quiet. */
  readonly reason?: RegExp;
  /** True if only root and a token for all namespaces may learn of it. */
  readonly isHidden?: true;
  /** True if a scrape notices it only through the check of its API token. */
  readonly needsApiToken?: true;
  /** True if `npm test` causes the incident. `test/sim/status/monitor.test.ts` causes the others. */
  readonly isQuick?: true;
}

const heal = (site: Site): void => site.hang(() => false);
const backUp = async (site: Site): Promise<void> => site.backUp();

export const incidents: readonly Incident[] = [
  {
    name: "two regions hang",
    cause: (site) => site.hang(({ region }) => region !== "weur"),
    repair: heal,
    reason: /in n: no majority .* bring back wnam, enam.* the errors of failed calls$/m,
    isQuick: true,
  },
  {
    name: "_system has no majority",
    cause: (site) => site.hang(({ namespace, region }) => namespace === "_system" && region !== "wnam"),
    repair: heal,
    reason: /^_system cannot confirm API tokens.*`synod status --namespace _system`/,
  },
  {
    name: "the regions cannot reach each other",
    cause: (site) => (site.loses = ({ by, from, to }) => by !== "gateway" && from !== to.region),
    repair: (site) => (site.loses = () => false),
    reason: /^_system cannot confirm API tokens/m,
    needsApiToken: true,
  },
  {
    name: "no replica serves requests",
    cause: (site) => (site.loses = ({ port, to }) => port === "client" && to.namespace === "n"),
    repair: (site) => (site.loses = () => false),
    reason: /no replica serves requests: run `synod status --namespace n`/,
  },
  {
    name: "the replicas of one namespace reach no acceptor",
    cause: (site) => site.cutOff(({ namespace }) => namespace === "n"),
    repair: (site) => site.cutOff(() => false),
    reason: /^in n: reads and writes fail, although a majority of the regions answers/,
  },
  {
    name: "the quota is full",
    cause: async (site) => {
      await site.must("PUT /ns/n/kv/large", "x".repeat(1_000_000));
      await site.must("PUT /ns/n/quota", { bytes: 1_000_000 });
    },
    repair: async (site) => site.must("PUT /ns/n/quota", { bytes: 100_000_000 }),
    reason: /writes that add data are refused.*`synod quota --namespace n`/,
  },
  {
    name: "an acceptor is lost",
    cause: (site) => site.deployment.wipe("weur"),
    repair: async (site) => {
      await site.replaceAcceptors("n");
      await site.replaceAcceptors("_system");
    },
    reason: /`synod regions replace weur --namespace n`/,
  },
  {
    name: "only _system has a lost acceptor",
    cause: async (site) => {
      site.deployment.wipe("weur");
      await site.replaceAcceptors("n");
    },
    repair: async (site) => site.replaceAcceptors("_system"),
    reason: /`synod regions replace weur --namespace _system`/,
    isHidden: true,
  },
  {
    name: "a backup fails",
    cause: async (site) => site.backUp({ unwritable: "other" }),
    repair: backUp,
    reason: /failed for other.*synod status --namespace other/,
    isHidden: true,
    isQuick: true,
  },
  {
    name: "a full bucket is not a full disk",
    cause: async (site) => site.backUp({ unwritable: "n" }),
    repair: backUp,
    reason: /failed for n:/,
    isHidden: true,
  },
  {
    name: "a backup is postponed",
    cause: async (site) => site.backUp({ subrequests: 150 }),
    repair: backUp,
    reason: /postponed .*other.*raise SYNOD_SUBREQUESTS to 1000/,
    isHidden: true,
  },
  {
    name: "the cron trigger never runs",
    cause: async (site) => site.idle(2 * dayMs),
    repair: backUp,
    reason: /no scheduled backup has finished for 26 h/,
    isHidden: true,
  },
  {
    name: "the cron trigger stops",
    cause: async (site) => {
      await site.backUp();
      await site.idle(2 * dayMs);
    },
    repair: backUp,
    reason: /no scheduled backup has finished for 26 h/,
    isHidden: true,
  },
  {
    name: "a long-lived token is about to expire",
    cause: async (site) => {
      await site.createToken("billing", "other", 90 * dayMs);
      await site.idle(77 * dayMs);
      await site.backUp();
    },
    repair: async (site) => site.must("DELETE /tokens/billing"),
    reason: /API token .*expires at 2027-04-15.*synod token change/,
    isHidden: true,
  },
  {
    name: "an old summary hides no expiring token",
    cause: async (site) => {
      await site.createToken("billing", "other", 90 * dayMs);
      // This run counts no expiring token. Then the cron trigger and the bucket are removed.
      await site.backUp();
      site.env = {};
      await site.idle(77 * dayMs);
    },
    repair: async (site) => site.must("DELETE /tokens/billing"),
    reason: /API token .*expires at 2027-04-15.*synod token change/,
    isHidden: true,
  },
  ...first.map((hanging): Incident => ({
    name: `only ${hanging} hangs`,
    cause: (site) => site.hang(({ region }) => region === hanging),
    repair: heal,
  })),
  { name: "objects start slowly", cause: (site) => (site.startMs = 2_000), repair: (site) => (site.startMs = 0) },
  {
    name: "a job is dead",
    cause: async (site) => {
      await site.must("PUT /ns/n/queues/mail", { attempts: 1 });
      await site.must("POST /ns/n/queues/mail/jobs", { data: 1 });
      const { jobs } = await site.must<{ jobs: { id: string; token: number }[] }>("POST /ns/n/queues/mail/claims", {});
      const attempts = jobs.map(({ id, token }) => ({ id, token, failed: { message: "boom" } }));
      await site.must("POST /ns/n/attempts", { attempts });
      expect(await site.must("GET /ns/n/attention")).toMatchObject({ items: [{ kind: "dead-jobs" }] });
    },
  },
  {
    name: "no backups are set up",
    cause: async (site) => {
      site.env = {};
      await site.idle(2 * dayMs);
    },
  },
  { name: "a short-lived token is about to expire", cause: async (site) => site.createToken("ci", "n", dayMs) },
];

/** @param secret null for root. */
export async function expectVerdict(site: Site, secret: string | null, reason?: RegExp): Promise<void> {
  const polled = await site.poll("GET /ns/n/monitor", secret);
  expect(polled.status, polled.text).toBe(reason === undefined ? 200 : 503);
  expect((JSON.parse(polled.text) as { reasons: string[] }).reasons.join("\n")).toMatch(reason ?? /^$/);
  expect(polled.tookMs, "the timeout that the manual advises").toBeLessThan(15_000);
  expect(polled.text, "that command is slow in an outage, and repeats the reason").not.toContain("synod doctor");
  if (secret !== null) expect(polled.text).not.toContain("billing");

  const scraped = await site.poll("GET /ns/n/metrics", secret);
  expect(scraped.status).toBe(200);
  expect(scraped.text).toContain(`synod_needs_operator{namespace="n"} ${reason === undefined ? 0 : 1}`);
  expect(scraped.tookMs, "Prometheus's default timeout").toBeLessThan(10_000);
}

/** The console shows `/attention`, and `synod doctor` the warnings of the system namespace. */
async function expectRootIsWarned(site: Site, reason: RegExp): Promise<void> {
  const { items } = await site.must<AttentionJson>("GET /ns/n/attention");
  expect(items.map(({ message, command }) => `${message} \`${command}\``).join("\n")).toMatch(reason);
  const { warnings } = await site.must<StatusJson>("GET /ns/_system/status");
  expect(warnings.join("\n")).toMatch(reason);
}

export async function expectVerdictsOn({ cause, repair, reason, isHidden, needsApiToken }: Incident): Promise<void> {
  onTestFinished(digestAtOnce());
  const site = new Site();
  for (const namespace of ["n", "other"]) await site.must(`PUT /ns/${namespace}/kv/a`, "1");
  const tenant = await site.createToken("tenant", "n*");
  const operator = await site.createToken("operator", "*");
  for (const secret of [tenant, operator]) await expectVerdict(site, secret);

  await cause(site);
  await expectVerdict(site, tenant, isHidden ? undefined : reason);
  await expectVerdict(site, operator, reason);
  if (!needsApiToken) await expectVerdict(site, null, reason);
  const head = await site.poll("HEAD /ns/n/monitor", operator);
  expect(head).toMatchObject({ status: reason === undefined ? 200 : 503, text: "" });
  if (isHidden && reason !== undefined) await expectRootIsWarned(site, reason);

  await repair?.(site);
  for (const secret of [tenant, operator]) await expectVerdict(site, secret);
}
