/** Runs one real client of Consul, and one of DNS. The slow file runs the others. */
import { describe, expect, it } from "vitest";
import { outcomeOf } from "./services/run.ts";
import { isInGate, testClients } from "./services/short-form.ts";
import { Tally } from "./services/tally.ts";

describe("services", () => {
  const fixture = testClients(isInGate);

  it("that says anything else is noticed", async () => {
    const tally = new Tally("a client");
    tally.like("less", { a: [1] }, { a: [1, 2] });
    tally.like("another text", "no", /yes/);
    tally.like("nothing", undefined, { a: 1 });
    await tally.refused("an answer", async () => Promise.resolve("told"), /refused/);
    expect(tally.mismatches.map((text) => text.split(":")[0])).toEqual([
      "less",
      "another text",
      "nothing",
      "an answer",
    ]);
    const throws = { client: "another", skipped: () => null, run: async () => Promise.reject(new Error("it broke")) };
    expect((await outcomeOf(throws, { fixture, long: false })).mismatches).toEqual([
      expect.stringContaining("it broke"),
    ]);
  });
});
