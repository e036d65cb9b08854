/** The fallbacks of a registration, which reset the results of changed checks. One command can have only so many. */
import { expect, it } from "vitest";
import { register } from "../../../src/registry/register.ts";
import { checks, place, recordOf, view } from "./examples.ts";

const [, front, port] = checks;
const earlier = { ...view, ...recordOf({ checks: [front, port] }) };

it.each([
  ["Consul's API has none for unchanged checks", true, port, 0],
  ["Consul's API has one for a check with another target", true, { ...port, port: 444 }, 1],
  ["the native API has one for each check", false, port, 2],
])("[S8] a registration of %s", (_, indexed, second, count) => {
  const record = recordOf({ checks: [front, second] });
  const operation = register({ place, record, initial: {}, indexed, earlier });
  expect(operation.type === "together" ? (operation.fallbacks ?? []) : []).toHaveLength(count);
});
