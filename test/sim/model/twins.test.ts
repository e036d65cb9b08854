/**
 * Tests the model checker. Every twin must first violate its expected invariant, and must be able to reach two chosen
 * values. An undetected twin reveals a gap in the model or its invariants.
 */
import { readdirSync } from "node:fs";
import { afterAll, expect, test } from "vitest";
import { explore, type Exploration } from "./explorer.ts";
import { singleDecree } from "./single-decree/model.ts";
import { invariants } from "./single-decree/state.ts";
import { twins } from "./twins/all.ts";

const table: string[] = [];

for (const { name, rule, roles, budgets, firstBreaks } of twins) {
  test(`the model catches the twin that ${name} (${rule})`, () => {
    const first = explore(singleDecree(budgets, roles));
    expect(first.violation?.invariant).toBe(firstBreaks);
    expect(first.violation?.trace).not.toEqual([]);

    // Checking only agreement shows that the bug breaks safety within these budgets.
    const alone = { "C2 agreement": invariants["C2 agreement"] };
    const last = firstBreaks in alone ? first : explore({ ...singleDecree(budgets, roles), invariants: alone });
    expect(last.violation?.invariant).toBe("C2 agreement");
    table.push([name.padEnd(34), firstBreaks.padEnd(38), cost(first), cost(last)].join(" "));
  });
}

const cost = ({ states, violation }: Exploration): string =>
  `${states} states, ${violation?.trace.length ?? 0} steps`.padStart(24);

test("every twin on file is listed", () => {
  const files = readdirSync(new URL("twins", import.meta.url)).filter((f) => f !== "twin.ts" && f !== "all.ts");
  expect(twins.length).toBe(files.length);
});

afterAll(() => {
  const head = ["twin".padEnd(34), "first invariant broken".padEnd(38), "until then", "until two are chosen"];
  console.log([head.map((title, i) => (i < 2 ? title : title.padStart(24))).join(" "), ...table].join("\n"));
});
