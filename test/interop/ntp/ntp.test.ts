/**
 * Real NTP clients judge the bridge. Where Debian's packages or the kernel's namespaces are missing, the tests that need them
 * are skipped, and say so.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, it } from "vitest";
import { kissCode } from "../../../src/time/ntp-packet.ts";
import { servedSynod, type Served } from "../../support/served.ts";
import { inNamespace, noNamespace } from "./privileged.ts";
import { fakeSynod, startBridge, type Bridge } from "./fixture.ts";
import { askBridge, chronydOnce, chronydParses, freeUdpPort, missing, responsesTo } from "./tools.ts";
import { isMissing } from "../../support/missing.ts";

const undo: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (let step = undo.pop(); step !== undefined; step = undo.pop()) await step();
});

async function bridgeTo(upstream: Served): Promise<Bridge> {
  undo.push(upstream.stop);
  const bridge = await startBridge(upstream.url);
  undo.push(bridge.stop);
  return bridge;
}

function logSkip(why: string | null): boolean {
  if (why !== null) process.stderr.write(`SKIPPED: ${why}\n`);
  return why !== null;
}

describe("the bridge", () => {
  it("answers with its upstream's time, and claims no more than it knows", async () => {
    const bridge = await bridgeTo(await servedSynod());
    await bridge.says("synod: synchronised");
    const asked = await askBridge(bridge.port);
    expect(asked?.packet).toMatchObject({ leap: 0, version: 4, mode: 4, stratum: 4, poll: 4, precision: -18 });
    // The upstream reads this machine's clock, so the true offset is 0.
    expect(Math.abs(asked?.offsetMs ?? Infinity)).toBeLessThanOrEqual(
      (asked?.claimedMs ?? 0) + (asked?.delayMs ?? 0) / 2,
    );
    expect(asked?.claimedMs).toBeGreaterThan(27);
    // In NTP, 16 s or more means that the time is unknown.
    expect(asked?.claimedMs).toBeLessThan(16_000);
    const older = await askBridge(bridge.port, { version: 3 });
    expect(older?.packet).toMatchObject({ version: 3, mode: 4 });
    // The bound only grows until the next measurement.
    if (older?.packet.reference === asked?.packet.reference) {
      expect(older?.claimedMs).toBeGreaterThanOrEqual(asked?.claimedMs ?? Infinity);
    }
    expect(older?.packet.transmit).toBeGreaterThan(asked?.packet.transmit ?? 0n);
    expect(older?.packet.reference).toBeLessThan(older?.packet.receive ?? 0n);
  });

  it.each([
    ["another server's answer", { mode: 4 }],
    ["a control message", { mode: 6 }],
    ["version 0", { version: 0 }],
    ["version 5", { version: 5 }],
  ])("is silent to %s", async (_, change) => {
    const bridge = await bridgeTo(await fakeSynod({ wnam: 0 }));
    await bridge.says("answering NTP");
    expect(await responsesTo(bridge.port, [change, { version: 3 }])).toMatchObject([{ version: 3, mode: 4 }]);
  });

  it("says leap 3 before it knows the time, and when its regions cannot agree", async () => {
    const silent = await startBridge(`http://127.0.0.1:${await freeUdpPort()}`);
    undo.push(silent.stop);
    await silent.says("trying again");
    expect((await askBridge(silent.port))?.packet).toMatchObject({ leap: 3, stratum: 0, receive: 0n, transmit: 0n });
    for (const [ahead, reason] of [
      [{ wnam: 0, enam: 10_000, weur: -10_000 }, "no-majority"],
      [{ wnam: 0, enam: null, weur: null }, "too-few-answers"],
    ] as const) {
      const bridge = await bridgeTo(await fakeSynod(ahead));
      await bridge.says(`not steered: ${reason}`);
      expect((await askBridge(bridge.port))?.packet).toMatchObject({ leap: 3, stratum: 0 });
    }
  });

  it("follows the majority, not the liar", async () => {
    const bridge = await bridgeTo(await fakeSynod({ wnam: 250, enam: 30_000, weur: 250 }));
    await bridge.says("falsetickers: enam");
    const asked = await askBridge(bridge.port);
    expect(Math.abs((asked?.offsetMs ?? 0) - 250)).toBeLessThanOrEqual(
      (asked?.claimedMs ?? 0) + (asked?.delayMs ?? 0) / 2,
    );
  });

  it("sends RATE to a flooding client, and then drops its requests", async () => {
    const bridge = await bridgeTo(await fakeSynod({ wnam: 0 }));
    await bridge.says("synod: synchronised");
    const began = performance.now();
    const responses = await responsesTo(
      bridge.port,
      Array.from({ length: 100 }, () => ({})),
    );
    const seconds = (performance.now() - began) / 1000;
    const kisses = responses.filter((response) => kissCode(response) === "RATE");
    expect(kisses.length).toBeGreaterThanOrEqual(1);
    expect(kisses.length).toBeLessThanOrEqual(1 + seconds);
    expect(responses.length - kisses.length).toBeLessThanOrEqual(32 + 8 * seconds);
    expect(await bridge.stop()).toBe(0);
  });
});

describe.skipIf(isMissing(missing("chronyd")))("chronyd", () => {
  it("takes the bridge's time for what it is", async () => {
    const bridge = await bridgeTo(await servedSynod());
    await bridge.says("synod: synchronised");
    const claimed = (await askBridge(bridge.port))?.claimedMs ?? 0;
    const verdict = await chronydOnce(bridge.port, 4, 90);
    expect(verdict.code).toBe(0);
    expect(Math.abs(verdict.offsetMs ?? Infinity)).toBeLessThanOrEqual(claimed);
  });

  it("sees by how much the upstream is ahead", async () => {
    const bridge = await bridgeTo(await fakeSynod({ wnam: -1500, enam: -1500, weur: -1500 }));
    await bridge.says("synod: synchronised");
    const claimed = (await askBridge(bridge.port))?.claimedMs ?? 0;
    const { offsetMs } = await chronydOnce(bridge.port, 1, 90);
    expect(Math.abs((offsetMs ?? 0) + 1500)).toBeLessThanOrEqual(claimed);
  });

  it("understands the chrony.conf of docs/reference/time.md", async () => {
    const text = readFileSync(new URL("../../../docs/reference/time.md", import.meta.url), "utf8");
    const [, conf = ""] = /```conf\n([^`]*)```/.exec(text) ?? [];
    const directory = mkdtempSync(join(tmpdir(), "synod-chrony-"));
    undo.push(async () => Promise.resolve(rmSync(directory, { recursive: true })));
    const file = join(directory, "chrony.conf");
    writeFileSync(file, conf);
    const { code, output } = await chronydParses(file);
    expect(code).toBe(0);
    const lines = conf.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
    expect(lines.length).toBeGreaterThan(3);
    expect(output.trim().split("\n")).toEqual(lines);
  });

  it("does not use a bridge that is not synchronised", async () => {
    const bridge = await bridgeTo(await fakeSynod({ wnam: null }));
    await bridge.says("not steered");
    const verdict = await chronydOnce(bridge.port, 1, 4);
    expect(verdict).toMatchObject({ code: 1, offsetMs: null });
  });
});

describe.skipIf(isMissing(missing("ntpdig", "ntpdate")) || logSkip(noNamespace()))("ntpdig and ntpdate", () => {
  it("take the bridge's time for what it is", async () => {
    const { ntpdig, ntpdate, claimedMs } = await inNamespace();
    for (const { code, offsetMs } of [ntpdig, ntpdate]) {
      expect(code).toBe(0);
      expect(Math.abs(offsetMs ?? Infinity)).toBeLessThanOrEqual(claimedMs ?? 0);
    }
  });
});
