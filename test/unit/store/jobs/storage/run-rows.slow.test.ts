/** Runs that continue across the upgrade of their rows, with an interruption after each step. */
import { expect, it } from "vitest";
import { Schedules } from "../schedules/driver.ts";
import { copyOf } from "../stored.ts";
import { jobRulesOf040, rulesOf050, actions, after, seen } from "./run-rows-fixture.ts";

const interruptions: Readonly<Record<string, (flows: Schedules) => Schedules>> = {
  nothing: (flows) => flows,
  "a restart": (flows) => (flows.reopen(), flows),
  "a snapshot": (flows) => {
    const { options, sql, now, semantics } = copyOf(flows);
    return Object.assign(new Schedules(options, sql), { now, semantics });
  },
};

it.for(Object.entries(interruptions))(
  "[J89] a run continues across the upgrade, with %s after each step",
  ([, interrupt]) => {
    for (const upgradeAt of [0, 2, 4, 7, 12]) {
      const keys = after(upgradeAt, jobRulesOf040);
      let rows = after(upgradeAt, jobRulesOf040);
      rows.semantics = rulesOf050;
      for (const action of actions.slice(upgradeAt)) {
        for (const flows of [keys, rows]) action(flows);
        rows = interrupt(rows);
        expect(seen(rows)).toEqual(seen(keys));
      }
    }
  },
);
