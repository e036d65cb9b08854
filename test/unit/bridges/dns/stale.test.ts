/** What the DNS bridge answers during an outage. Time is virtual. */
import packet from "dns-packet";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Bridge } from "../../../../src/bridges/dns/bridge.ts";
import { bridgeLimits } from "../../../../src/bridges/dns/limits.ts";
import type { AskUpstream } from "../../../../src/bridges/dns/upstream.ts";
import {
  dnsCodes,
  dnsTypes,
  messageBytes,
  type DnsCode,
  type DnsQuery,
  type Edns,
} from "../../../../src/dns/message.ts";
import { encodeQuery } from "../../../../src/dns/writer.ts";
import { replyTo } from "./replies.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const ttlMs = 5_000;
const hourMs = 3_600_000;
const web = "web.service.synod";
const db = "db.service.synod";
const edns: Edns = { udpBytes: 1232, version: 0, dnssecOk: false };

const deployments = {
  working: async (query) => replyTo(query, 1),
  unreachable: async () => null,
  failing: async (query) => replyTo(query, 0, dnsCodes.SERVFAIL),
  silent: async () => new Promise((resolve) => setTimeout(resolve, bridgeLimits.answerMs, null)),
  denying: async () => "denied",
  refusing: async (query) => replyTo(query, 0, dnsCodes.REFUSED),
} as const satisfies Record<string, AskUpstream>;

/** The gateway answers names that begin with `other` alone. */
const hangingRegions =
  (code: DnsCode): AskUpstream =>
  async (query) =>
    query.question.name[0] === "other" ? { ...replyTo(query, 0, code), isFromRegion: false } : deployments.silent();

interface Flags {
  readonly edns?: Edns | null;
  readonly checkingDisabled?: boolean;
  readonly tcp?: boolean;
}

const queryFor = (name: string, flags: Flags = {}): DnsQuery => ({
  header: { id: 7, opcode: 0, recursionDesired: true, checkingDisabled: flags.checkingDisabled ?? false },
  question: { name: name.split("."), type: dnsTypes.A, class: 1 },
  edns: flags.edns === undefined ? edns : flags.edns,
});

/** A bridge whose answers for `web` and `db` have just expired. */
async function bridgeWithExpiredAnswers(staleMs = hourMs, ask: AskUpstream = deployments.working) {
  const upstream = { ask };
  const lines: string[] = [];
  const bridge = new Bridge({
    ask: async (query, onResult) => upstream.ask(query, onResult),
    now: () => Date.now(),
    datagramBytes: messageBytes,
    staleMs,
    log: (line) => lines.push(line),
  });

  /** Lets time pass until the answer. */
  async function resolve(name: string, flags: Flags = {}) {
    const query = queryFor(name, flags);
    const began = Date.now();
    const results: (Uint8Array | null)[] = [];
    void bridge.answer(encodeQuery(query), flags.tcp === true ? "tcp" : "udp").then((bytes) => results.push(bytes));
    await vi.advanceTimersByTimeAsync(0);
    while (results.length === 0) await vi.advanceTimersByTimeAsync(100);

    const bytes = Buffer.from(results[0] ?? []);
    // The option 15 with a length of 2 and the code 3 is the extended error "Stale Answer". 19 is that for NXDOMAIN.
    const isStale = bytes.toString("hex").endsWith("000f00020003");
    const isStaleNxdomain = bytes.toString("hex").endsWith("000f00020013");
    return { ...packet.decode(bytes), isStale, isStaleNxdomain, size: bytes.length, waitedMs: Date.now() - began };
  }

  await resolve(db);
  await resolve(web);
  await vi.advanceTimersByTimeAsync(ttlMs);
  return { upstream, lines, resolve };
}

const stale = { rcode: "NOERROR", isStale: true, answers: [{ ttl: 5, data: "10.0.0.0" }] };
const current = { rcode: "NOERROR", isStale: false };
const begun = expect.stringContaining("an outage has begun") as string;
const ended = expect.stringContaining("the outage has ended") as string;

describe.each([0, hourMs])("the log of a deployment, with a stale time of %i ms", (staleMs) => {
  /** Passes on each result, as `upstreamOf` does. */
  const reporting =
    (ask: AskUpstream): AskUpstream =>
    async (query, onResult) => {
      const found = await ask(query);
      onResult?.("URL", found === null || found === "denied" ? { why: "fails" } : found);
      return found;
    };
  const ofDeployment = (lines: readonly string[]): readonly string[] => lines.filter((line) => line.startsWith("URL"));

  it("[S26] mistyped names do not end a failure while the regions hang", async () => {
    const { upstream, lines, resolve } = await bridgeWithExpiredAnswers(staleMs, reporting(deployments.working));
    expect(lines).toEqual([]);
    upstream.ask = reporting(hangingRegions(dnsCodes.NXDOMAIN));
    for (let at = 0; at < 3; at += 1) {
      await resolve(web);
      await vi.advanceTimersByTimeAsync(bridgeLimits.answerMs);
      await resolve(`other.n${at}.synod`);
    }
    expect(ofDeployment(lines)).toEqual(["URL fails"]);

    upstream.ask = reporting(deployments.working);
    await resolve(db);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(ofDeployment(lines)).toEqual(["URL fails", "URL answers again"]);
  });

  it("[S26] a request that times out after the recovery begins no second failure, but a later one does", async () => {
    const { upstream, lines, resolve } = await bridgeWithExpiredAnswers(staleMs);
    upstream.ask = reporting(deployments.unreachable);
    await resolve(web);
    upstream.ask = reporting(deployments.silent);
    const hanging = resolve("new.service.synod");
    await vi.advanceTimersByTimeAsync(100);
    upstream.ask = reporting(deployments.working);
    await resolve(db);
    await hanging;
    expect(ofDeployment(lines)).toEqual(["URL fails", "URL answers again"]);

    upstream.ask = reporting(deployments.unreachable);
    await resolve("newer.service.synod");
    expect(ofDeployment(lines)).toEqual(["URL fails", "URL answers again", "URL fails"]);
  });

  it("[S26] a gateway's own answer ends the failure of that same query", async () => {
    const { upstream, lines, resolve } = await bridgeWithExpiredAnswers(staleMs);
    upstream.ask = reporting(deployments.unreachable);
    await resolve("other.n1.synod");
    upstream.ask = reporting(hangingRegions(dnsCodes.NXDOMAIN));
    await resolve("other.n1.synod");
    expect(ofDeployment(lines)).toEqual(["URL fails", "URL answers again"]);
  });
});

describe("with --serve-stale 0", () => {
  it("[S26] an outage gives SERVFAIL", async () => {
    const { upstream, lines, resolve } = await bridgeWithExpiredAnswers(0);
    for (const outage of [deployments.unreachable, deployments.silent]) {
      upstream.ask = outage;
      expect(await resolve(web)).toMatchObject({ rcode: "SERVFAIL" });
      upstream.ask = deployments.working;
      expect(await resolve(db)).toMatchObject(current);
    }
    expect(lines).toEqual([]);
  });
});

describe("with stale answers", () => {
  it.each(["unreachable", "failing", "silent"] as const)("[S26] repeats answers while Synod is %s", async (kind) => {
    const { upstream, lines, resolve } = await bridgeWithExpiredAnswers();
    upstream.ask = deployments[kind];
    expect(await resolve(web)).toMatchObject({ ...stale, waitedMs: kind === "silent" ? bridgeLimits.lateMs : 0 });

    for (const pauseMs of [0, 3_000, 600_000]) {
      await vi.advanceTimersByTimeAsync(pauseMs);
      for (const name of [web, db]) expect(await resolve(name)).toMatchObject({ ...stale, waitedMs: 0 });
    }
    expect(await resolve("new.service.synod")).toMatchObject({ rcode: "SERVFAIL" });
    expect(lines).toEqual([begun]);
  });

  it("[S26] repeats an answer only for the given time after its expiry", async () => {
    const { upstream, resolve } = await bridgeWithExpiredAnswers(60_000);
    upstream.ask = deployments.unreachable;
    await vi.advanceTimersByTimeAsync(59_999);
    expect(await resolve(web)).toMatchObject(stale);
    await vi.advanceTimersByTimeAsync(1);
    expect(await resolve(web)).toMatchObject({ rcode: "SERVFAIL" });
  });

  it("notices the end of an outage without a query, and then sends nothing more", async () => {
    const { upstream, lines, resolve } = await bridgeWithExpiredAnswers();
    upstream.ask = deployments.silent;
    await resolve(db);
    const working = vi.fn<AskUpstream>(deployments.working);
    upstream.ask = working;
    await vi.advanceTimersByTimeAsync(60_000);

    // The first request has timed out after the probe's success, and has not begun a second outage.
    expect(lines).toEqual([begun, ended]);
    expect(working).toHaveBeenCalledTimes(1);
    expect(await resolve(db)).toMatchObject(current);
  });

  it("keeps the answer that arrives late", async () => {
    const { upstream, resolve } = await bridgeWithExpiredAnswers();
    upstream.ask = async (query) => new Promise((done) => setTimeout(done, 2_000, replyTo(query, 2)));
    expect(await resolve(web)).toMatchObject(stale);
    await vi.advanceTimersByTimeAsync(200);
    expect(await resolve(web)).toMatchObject({ ...current, answers: [{}, {}], waitedMs: 0 });
  });

  it.each([dnsCodes.NOERROR, dnsCodes.NXDOMAIN, dnsCodes.REFUSED])(
    "[S26] a gateway's own answer with the code %i neither ends an outage nor becomes its probe",
    async (code) => {
      const { upstream, lines, resolve } = await bridgeWithExpiredAnswers();
      upstream.ask = hangingRegions(code);
      await resolve("other.service.dc2.consul");
      await resolve(web);
      await resolve("other.service.dc3.consul");

      await vi.advanceTimersByTimeAsync(60_000);
      expect(await resolve(web)).toMatchObject({ ...stale, waitedMs: 0 });
      expect(lines).toEqual([begun]);
    },
  );

  it("[S26] other names do not displace the last answers during an outage", async () => {
    const { upstream, resolve } = await bridgeWithExpiredAnswers();
    upstream.ask = hangingRegions(dnsCodes.NXDOMAIN);
    await resolve(web);
    for (let at = 0; at < bridgeLimits.answers; at += 1) await resolve(`other.n${at}.synod`);
    expect(await resolve(db)).toMatchObject(stale);
  });

  it("one name that always fails does not keep the others stale", async () => {
    const { upstream, resolve } = await bridgeWithExpiredAnswers();
    upstream.ask = async (query) => (query.question.name[0] === "db" ? null : replyTo(query, 1));
    expect(await resolve(db)).toMatchObject(stale);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(await resolve(web)).toMatchObject(current);
  });

  it.each([
    ["denying", "SERVFAIL"],
    ["refusing", "REFUSED"],
  ] as const)("[S27] a deployment that is %s removes all answers, also for a later outage", async (kind, rcode) => {
    const { upstream, lines, resolve } = await bridgeWithExpiredAnswers();
    upstream.ask = deployments[kind];
    expect(await resolve(web)).toMatchObject({ rcode, answers: [] });
    expect(lines).toEqual([]);

    upstream.ask = deployments.unreachable;
    for (const name of [web, db]) expect(await resolve(name)).toMatchObject({ rcode: "SERVFAIL" });
  });

  it("[S27] a token that is revoked during an outage gets no answers after its end", async () => {
    const { upstream, lines, resolve } = await bridgeWithExpiredAnswers();
    upstream.ask = deployments.unreachable;
    await resolve(web);
    upstream.ask = deployments.denying;
    await vi.advanceTimersByTimeAsync(bridgeLimits.probeMs);
    expect(await resolve(db)).toMatchObject({ rcode: "SERVFAIL" });
    expect(lines).toEqual([begun, ended]);
  });

  it.each(["denying", "refusing"] as const)(
    "[S27] an answer that is under way while a deployment is %s is not repeated",
    async (kind) => {
      const { upstream, resolve } = await bridgeWithExpiredAnswers();
      upstream.ask = async (query) => new Promise((done) => setTimeout(done, 3_000, replyTo(query, 1)));
      await resolve(web);
      upstream.ask = deployments[kind];
      await resolve(db);

      upstream.ask = deployments.unreachable;
      await vi.advanceTimersByTimeAsync(60_000);
      expect(await resolve(web)).toMatchObject({ rcode: "SERVFAIL" });
    },
  );

  it("the refusal of a name that never had an answer removes nothing", async () => {
    const { upstream, resolve } = await bridgeWithExpiredAnswers();
    upstream.ask = deployments.refusing;
    await resolve("secret.service.synod");
    upstream.ask = deployments.unreachable;
    expect(await resolve(web)).toMatchObject(stale);
  });

  it("[S26] repeats the newest answer, with the flags of the new query", async () => {
    const { upstream, resolve } = await bridgeWithExpiredAnswers();
    upstream.ask = async (query) => replyTo(query, 0, dnsCodes.NXDOMAIN);
    await resolve(web, { edns: null });

    upstream.ask = deployments.unreachable;
    expect(await resolve(web)).toMatchObject({ rcode: "NXDOMAIN", isStaleNxdomain: true });
    expect(await resolve(db, { edns: null })).toMatchObject({ ...stale, isStale: false, additionals: [] });
    expect(
      await resolve("DB.service.synod", { edns: { ...edns, dnssecOk: true }, checkingDisabled: true }),
    ).toMatchObject({
      ...stale,
      flag_cd: true,
      questions: [{ name: "DB.service.synod" }],
      additionals: [{ type: "OPT", flag_do: true }],
    });
  });

  it("the extended error fits into the largest answer", async () => {
    const { upstream, resolve } = await bridgeWithExpiredAnswers(hourMs, async (query) =>
      replyTo({ ...query, edns: null }, 5_000),
    );
    upstream.ask = deployments.unreachable;
    const [tcp, udp] = [await resolve(web, { tcp: true }), await resolve(web)];
    expect([tcp, udp]).toMatchObject([{ isStale: true }, { isStale: true, flag_tc: true }]);
    expect(tcp.size).toBeLessThanOrEqual(messageBytes);
    expect(udp.size).toBeLessThanOrEqual(edns.udpBytes);
  });

  it.each([
    { bound: "number", records: 1, names: bridgeLimits.answers },
    { bound: "size", records: 4_000, names: Math.ceil(bridgeLimits.answerBytes / 64_000) },
  ])("expired answers count towards the $bound of all answers", async ({ records, names }) => {
    const { upstream, resolve } = await bridgeWithExpiredAnswers();
    const nameAt = (at: number): string => `n${String(at).padStart(4, "0")}.service.synod`;
    const reply = replyTo(queryFor(nameAt(0)), records);
    upstream.ask = async () => reply;
    for (let at = 0; at < names; at += 1) await resolve(nameAt(at));

    await vi.advanceTimersByTimeAsync(ttlMs);
    upstream.ask = deployments.unreachable;
    expect(await resolve(web)).toMatchObject({ rcode: "SERVFAIL" });
    expect(await resolve(nameAt(names - 1))).toMatchObject({ isStale: true });
  });
});
