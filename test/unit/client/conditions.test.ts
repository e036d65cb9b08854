/** The order and the counts in which the console and the command show the instances of a service. */
import { expect, it } from "vitest";
import type { InstanceJson } from "../../../src/client/json-types.ts";
import { conditionOf, worstFirst } from "../../../src/client/services/conditions.ts";

const failing = (id: string): InstanceJson["checks"] => [{ id, kind: "plain", status: "critical", output: "" }];

it("counts the maintenance of a node as maintenance, and its other checks as a fault", () => {
  const critical = { status: "critical", suspect: false } as const;
  expect(conditionOf({ ...critical, nodeChecks: failing("_node_maintenance") })).toBe("maintenance");
  expect(conditionOf({ ...critical, nodeChecks: failing("disk") })).toBe("critical");
});

it("puts an instance that has missed its renewal before the others of its status", () => {
  const passing = { status: "passing", suspect: false } as const;
  const suspect = { status: "passing", suspect: true } as const;
  const warning = { status: "warning", suspect: false } as const;
  expect(worstFirst([passing, suspect, warning])).toEqual([warning, suspect, passing]);
});
