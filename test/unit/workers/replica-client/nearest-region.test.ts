/** Compares the region that a gateway calls first with the published round trips of its city. */
import { expect, it } from "vitest";
import { nearestFirst } from "../../../../workers/replica-client/regions.ts";
import { cityNames, originIn, roundTripMs, type City } from "../../../support/cities.ts";

/** How much longer the round trip to the first region is than that to the best one, in ms. */
function lostMs(city: City, regions: readonly string[]): number {
  const trips = nearestFirst(regions, null, originIn(city)).map((region) => roundTripMs(city, region));
  return (trips[0] ?? Infinity) - Math.min(...trips);
}

it.each([
  "wnam,enam,weur",
  "wnam,weur,eeur",
  "wnam,weur,apac",
  "enam,weur,apac-ne",
  "enam,weur,oc",
  "wnam,enam,weur,apac,oc",
])("no city loses more than 60 ms by its first region among %s", (list) => {
  expect(cityNames.filter((city) => lostMs(city, list.split(",")) > 60)).toEqual([]);
});
