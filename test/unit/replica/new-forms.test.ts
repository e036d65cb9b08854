/** L10: commands of a new form, and what older replicas are given. */
import { describe, expect, it } from "vitest";
import { requestId, slot } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { encodeCommand } from "../../../src/store/command-codec.ts";
import { Driver, put, together } from "../store/driver.ts";
import { Bench, members, write } from "./bench.ts";

const several = { ...write, id: requestId("t"), operation: together([put("a", "1"), put("b", "1")]) };
const refusal = { type: "failed", failure: "unknown-semantics", outcome: "not-applied" };

/** The messages that ask peers for their semantics. */
const asked = (bench: Bench) => bench.sent.filter(({ message }) => message.type === "digest");

function say(bench: Bench, region: string, knows: number | null): void {
  const call = asked(bench).find(({ to }) => to.region === region)?.call ?? 0;
  const reply = knows === null ? null : ({ type: "progress", applied: slot(0), knows } as const);
  bench.step({ type: "replica-answer", call, reply });
}

/** Makes the replica the leader. @returns the batches that it proposes. */
function proposed(bench: Bench): readonly string[] {
  bench.acceptorsHaveNothing();
  bench.acceptorsPromise();
  return bench.sent.flatMap(({ message }) =>
    message.type === "protocol" && message.body.type === "accept" ? [message.body.value] : [],
  );
}

describe("a replica that is given a command of a new form", () => {
  it("[L10] asks all others first, and proposes it once they know it", () => {
    const bench = new Bench(undefined, members);
    bench.ask(1, several);
    expect(asked(bench).map(({ to }) => to.region)).toEqual(["enam", "weur"]);
    say(bench, "enam", 2);
    expect(bench.answered).toEqual([]);
    say(bench, "weur", 2);
    expect(proposed(bench)[0]).toMatch(/^\[2,/);
  });

  it("[L10] refuses it when one of them is older", () => {
    const bench = new Bench(undefined, members);
    bench.ask(1, several);
    say(bench, "enam", 2);
    say(bench, "weur", 1);
    expect(bench.answer(1)).toMatchObject(refusal);
    bench.ask(2, several);
    expect([bench.answer(2), proposed(bench)]).toMatchObject([refusal, []]);
  });

  it("[L10] treats a silent replica as older, and does not wait for it again", () => {
    const bench = new Bench(undefined, members);
    bench.ask(1, several);
    say(bench, "enam", 2);
    bench.now += limits.semanticsMs;
    bench.step({ type: "wake" });
    expect(bench.answer(1)).toMatchObject(refusal);
    bench.ask(2, several);
    expect(bench.answer(2)).toMatchObject(refusal);
  });

  it("[L10] does not ask if that form was applied before or comes from a peer", () => {
    const source = new Driver();
    const bench = new Bench(undefined, members);
    bench.learn(source.batch([source.command(several.operation)]));
    bench.ask(1, several);
    bench.acceptorsHaveNothing();
    expect(bench.sent.map(({ message }) => message.type)).toEqual(["forward"]);

    const other = new Bench(undefined, members);
    const commands = [encodeCommand(source.command(several.operation))];
    other.step({ type: "peer", handle: 1, from: "enam", request: { type: "forward", commands, relay: true } });
    other.ask(2, several);
    expect(proposed(other)[0]).toMatch(/^\[2,/);
  });
});

describe("a leader", () => {
  it("[L10] uses the old form for commands that need no new one", () => {
    const bench = new Bench(undefined, members);
    for (const region of ["enam", "weur"]) {
      bench.step({ type: "peer", handle: 0, from: region, request: { type: "digest", applied: slot(0), knows: 2 } });
    }
    bench.ask(1, { ...write, operation: put("a", "1") });
    expect(proposed(bench)[0]).toMatch(/^\[1,/);
  });

  it("[L10] closes a hole that it finds as every version reads it", () => {
    const bench = new Bench(undefined, members);
    bench.ask(1, write);
    bench.acceptorsHaveNothing();
    const values: string[] = [];
    for (const { call, message } of bench.sent.splice(0)) {
      if (message.type !== "protocol" || message.body.type !== "prepare") continue;
      // Slot 2 has a vote, and slot 1 has none.
      const { ballot } = message.body;
      const vote = { slot: slot(2), ballot: { ...ballot, round: 0.5 }, value: "[1,5,[]]" };
      const extent = { floor: slot(0), highest: slot(2), next: null };
      const body = { type: "promise", ballot, votes: [vote], clock: bench.now, ...extent } as const;
      bench.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 2, body } });
    }
    for (const { message } of bench.sent) {
      if (message.type === "protocol" && message.body.type === "accept" && message.body.slot === 1) {
        values.push(message.body.value);
      }
    }
    expect(new Set(values)).toEqual(new Set(["[1,0,[]]"]));
  });
});
