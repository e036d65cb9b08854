/**
 * Permissions as a property. Two namespaces differ only in what an API token may not read. Random requests of that token
 * must get equal responses from both, and must leave unchanged what it may not write. `SEEDS=17` runs one seed, and
 * `SEEDS=1-500` many.
 */
import { expect, it } from "vitest";
import { operationsOf, type ApiDocument } from "../../../scripts/api/document.ts";
import { openApiText } from "../../../workers/features/openapi/routes/document.js";
import { permissions as consul } from "../../../workers/compat/consul/permissions.ts";
import { calls as etcd } from "../../../workers/compat/etcd/permissions.ts";
import { isWholeSize, sized } from "../../support/properties.ts";
import { unsentParameters } from "./leaks/parameters.ts";
import { generators, monitorRequests, notGenerated, notSent } from "./leaks/requests.ts";
import { runSeed, type Result } from "./leaks/run.ts";
import { firstSeedOfGate, seedsPerRound } from "./leaks/plan.ts";

const document = JSON.parse(openApiText) as ApiDocument;
const chosen = process.env["SEEDS"];
const [first = 1, last = first] = (chosen ?? `${isWholeSize ? 1 : firstSeedOfGate}-${seedsPerRound}`)
  .split("-")
  .map(Number);
const generated = [...new Set([...Object.values(generators), monitorRequests].flatMap((some) => Object.keys(some)))];

it("each declared route is generated, or has a reason", () => {
  const declared = [
    ...operationsOf(document).map((one) => one.operationId),
    ...Object.keys(etcd).map((name) => `/v3/${name}`),
    ...Object.entries(consul).flatMap(([name, methods]) => Object.keys(methods).map((one) => `${one} /v1/${name}`)),
  ];
  const withoutReason = declared.filter((name) => !Object.values(notGenerated).some((names) => names.test(name)));
  const advice =
    "add a generator for each new route to test/sim/property/leaks/requests.ts, or a reason to `notGenerated`";
  expect(generated.toSorted(), advice).toEqual(withoutReason.toSorted());
});

it("each declared query parameter is sent, or has a reason", async () => {
  const unsent = await unsentParameters(document);
  const advice = "send it from the route's generator in test/sim/property/leaks, or correct `notSent` in requests.ts";
  expect(unsent.toSorted(), advice).toEqual(Object.keys(notSent).toSorted());
});

it("[Z26, Z27] a token learns and changes only what its rules allow", { timeout: 3_600_000 }, async () => {
  const results: Result[] = [];
  // The seeds of the specialists find a leak soonest.
  for (let seed = last; seed >= first; seed -= 1) {
    const result = await runSeed(seed);
    const replay = `SEEDS=${seed} npm test -- test/sim/property/leaks.test.ts`;
    if (result.violation !== null) expect.fail(`${result.violation}\nreplay: ${replay}`);
    results.push(result);
  }
  if (chosen !== undefined) return;
  expectExercised(results);
  if (isWholeSize) expectEachRouteSucceeded(results);
});

function expectEachRouteSucceeded(results: readonly Result[]): void {
  const exchanges = results.flatMap((result) => result.exchanges);
  const succeeded = new Set(exchanges.filter(({ received }) => received.status < 300).map(({ route }) => route));
  const advice =
    "these routes never succeeded: let their generators in test/sim/property/leaks send valid requests more often";
  expect(
    generated.filter((route) => !succeeded.has(route)),
    advice,
  ).toEqual([]);
}

function expectExercised(results: readonly Result[]): void {
  const exchanges = results.flatMap((result) => result.exchanges);
  // The specialists are seldom refused, and they are a larger part of the gate's seeds.
  const refused = exchanges.filter(({ received }) => received.status === 403);
  expect(refused.length).toBeGreaterThan(sized(exchanges.length / 10));
  expect(results.filter(({ hiddenItems, protectedItems }) => hiddenItems < 10 || protectedItems < 10)).toEqual([]);
}
