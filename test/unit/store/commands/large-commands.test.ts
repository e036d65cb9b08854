/** The sizes that need semantics 6, and the largest value in a store whose rows end at 2 MB. */
import { describe, expect, it } from "vitest";
import { decodeBatch } from "../../../../src/store/commands/batch-codec.ts";
import { batchOverheadBytes, fitsBatch } from "../../../../src/store/commands/command-codec.ts";
import type { Operation } from "../../../../src/store/shared/command.ts";
import { slot } from "../../../../src/support/brand.ts";
import { utf8 } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { bytesField } from "../../../../src/wire/bytes-field.ts";
import { Driver, loadFrom, put, smallLimits, txn } from "../../../support/store/driver.ts";
import { backUp, commandsOf, newStore, restoring, run } from "../restore/driver.ts";
import { putStep, rangeStep, transaction } from "../../../support/store/transactions.ts";

const KiB = 1024;

describe("[L16] semantics 6 are needed", () => {
  it("for a batch above 1 MiB, and none suffice above 3.5 MiB", () => {
    const forBatch = (bytes: number) => fitsBatch("é".padEnd(bytes - batchOverheadBytes - 1));
    expect([3584 * KiB, 3584 * KiB + 1].map(forBatch)).toEqual([true, false]);
    const decodes = (semantics: number, length: number) =>
      "commands" in decodeBatch(`[${semantics},1,[]]`.padEnd(length));
    expect([decodes(5, 1024 * KiB), decodes(5, 1024 * KiB + 1)]).toEqual([true, false]);
    expect([decodes(6, 3584 * KiB), decodes(6, 3584 * KiB + 1)]).toEqual([true, false]);
  });

  it("for a result above 1 MiB, so that all versions refuse the same transactions", () => {
    const driver = new Driver();
    driver.semantics = 5;
    driver.one(put("a", "x".repeat(400 * KiB)));
    const reading = (times: number): Operation =>
      txn(transaction([], [...Array.from({ length: times }, () => rangeStep("a")), putStep("b", "")]));
    const typeOf = (times: number): string => {
      const outcome = driver.one(reading(times));
      return outcome.type === "refused" ? outcome.why : outcome.type;
    };
    expect([typeOf(2), typeOf(3)]).toEqual(["txn", "result-too-large"]);
    driver.semantics = 6;
    expect(typeOf(10)).toBe("txn");
    driver.semantics = 1;
    driver.reopen();
    expect([typeOf(10), typeOf(11)]).toEqual(["txn", "result-too-large"]);
  });
});

describe("[L17] the largest value", () => {
  /** Control characters are sent in base64. */
  const value = "\u0001".repeat(limits.requests.valueBytes);
  const piecesIn = ({ sql }: Driver): number => sql.all("SELECT id FROM batch_pieces").length;
  const firstBatch = ({ store }: Driver): string | undefined => {
    const kept = store.batchesFrom(slot(1), 1, 1);
    return kept === "gone" ? undefined : kept[0]?.value;
  };

  it("reaches peers in its batch after a restart or an abandoned snapshot, until the batch is cleared", () => {
    const driver = new Driver({ limits: smallLimits });
    const text = driver.batch([driver.command(put("a", value))]);
    driver.applyText(text);
    driver.reopen();
    driver.store.beginLoad();
    driver.store.abandonLoad();
    expect([firstBatch(driver) === text, piecesIn(driver)]).toEqual([true, 2]);
    for (let at = 0; at < 10; at += 1) {
      driver.now += 100;
      driver.one(put("b", String(at)));
    }
    expect([firstBatch(driver), piecesIn(driver), driver.value("a") === value]).toEqual([undefined, 0, true]);
  });

  it("is restored, also at a replica that loads a snapshot meanwhile", () => {
    const [source, target] = [newStore(), newStore()];
    source.one(put("a", value));
    const backup = backUp(source);
    expect(JSON.stringify(backup.pages).length).toBeLessThan(limits.backup.restoreBodyBytes);
    const commands = commandsOf(backup);
    run(target, commands.slice(0, -1));
    const peer = loadFrom(target);
    for (const driver of [target, peer]) {
      const finished = driver.one(restoring(commands.at(-1) ?? { type: "close" }), { id: "finish" });
      expect([finished, driver.value("a") === value]).toMatchObject([{ result: "ok" }, true]);
    }
    expect(loadFrom(source).value("a") === value).toBe(true);
  });

  it("is base64 in JSON if escapes would make it longer, unlike a small value", () => {
    const encodingOf = (text: string) => bytesField("value", "encoding", utf8(text)).encoding;
    const texts = [value.slice(0, 512 * KiB), value.slice(0, 512 * KiB + 1), "x".repeat(512 * KiB + 1)];
    expect(texts.map(encodingOf)).toEqual([undefined, "base64", undefined]);
  });
});
