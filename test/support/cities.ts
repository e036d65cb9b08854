/**
 * Cities in which a simulated gateway can run, with their round trips to the regions. The times follow Microsoft's
 * "Azure network round-trip latency statistics" (medians, July 2026). Cloudflare's own network may be faster or slower.
 */

/** The cities to which the table has round trips, in the order of `roundTripsMs`. */
const hubs = ["San Jose", "Virginia", "Amsterdam", "Singapore", "Tokyo", "Sydney"] as const;

const cities = {
  "San Jose": { latitude: 37.3, longitude: -121.9, roundTripsMs: [2, 74, 153, 174, 110, 145] },
  Seattle: { latitude: 47.6, longitude: -122.3, roundTripsMs: [30, 79, 147, 167, 103, 165] },
  Virginia: { latitude: 39, longitude: -77.5, roundTripsMs: [73, 2, 85, 235, 172, 199] },
  Chicago: { latitude: 41.9, longitude: -87.6, roundTripsMs: [49, 20, 101, 206, 144, 187] },
  "San Antonio": { latitude: 29.4, longitude: -98.5, roundTripsMs: [35, 36, 119, 199, 129, 161] },
  Toronto: { latitude: 43.7, longitude: -79.4, roundTripsMs: [62, 19, 91, 221, 157, 199] },
  Quebec: { latitude: 46.8, longitude: -71.2, roundTripsMs: [74, 33, 89, 230, 169, 213] },
  Querétaro: { latitude: 20.6, longitude: -100.4, roundTripsMs: [52, 53, 132, 216, 145, 179] },
  "São Paulo": { latitude: -23.6, longitude: -46.6, roundTripsMs: [172, 120, 187, 338, 265, 297] },
  London: { latitude: 51.5, longitude: -0.1, roundTripsMs: [140, 79, 12, 167, 229, 260] },
  Paris: { latitude: 48.9, longitude: 2.4, roundTripsMs: [142, 89, 13, 160, 228, 255] },
  Frankfurt: { latitude: 50.1, longitude: 8.7, roundTripsMs: [149, 95, 11, 167, 235, 265] },
  Amsterdam: { latitude: 52.4, longitude: 4.9, roundTripsMs: [152, 87, 2, 174, 238, 270] },
  Warsaw: { latitude: 52.2, longitude: 21, roundTripsMs: [164, 101, 23, 183, 248, 276] },
  Stockholm: { latitude: 59.3, longitude: 18.1, roundTripsMs: [157, 98, 26, 189, 251, 279] },
  "Tel Aviv": { latitude: 32.1, longitude: 34.8, roundTripsMs: [183, 122, 69, 179, 247, 269] },
  Dubai: { latitude: 25.2, longitude: 55.3, roundTripsMs: [248, 183, 112, 80, 148, 168] },
  Johannesburg: { latitude: -26.2, longitude: 28, roundTripsMs: [273, 220, 166, 180, 248, 269] },
  "Cape Town": { latitude: -33.9, longitude: 18.4, roundTripsMs: [257, 204, 150, 196, 265, 286] },
  Pune: { latitude: 18.5, longitude: 73.9, roundTripsMs: [223, 202, 138, 59, 127, 151] },
  Chennai: { latitude: 13.1, longitude: 80.3, roundTripsMs: [202, 231, 151, 38, 105, 128] },
  Singapore: { latitude: 1.3, longitude: 103.8, roundTripsMs: [172, 237, 171, 2, 74, 96] },
  "Kuala Lumpur": { latitude: 3.1, longitude: 101.7, roundTripsMs: [174, 237, 171, 9, 77, 99] },
  Jakarta: { latitude: -6.2, longitude: 106.8, roundTripsMs: [182, 245, 172, 17, 84, 108] },
  "Hong Kong": { latitude: 22.3, longitude: 114.2, roundTripsMs: [148, 211, 200, 34, 49, 118] },
  Seoul: { latitude: 37.6, longitude: 127, roundTripsMs: [131, 193, 241, 65, 31, 127] },
  Busan: { latitude: 35.2, longitude: 129.1, roundTripsMs: [128, 189, 237, 61, 22, 125] },
  Tokyo: { latitude: 35.7, longitude: 139.7, roundTripsMs: [108, 171, 232, 72, 2, 103] },
  Osaka: { latitude: 34.7, longitude: 135.5, roundTripsMs: [115, 178, 232, 66, 11, 110] },
  Sydney: { latitude: -33.9, longitude: 151.2, roundTripsMs: [147, 203, 265, 96, 105, 2] },
  Melbourne: { latitude: -37.8, longitude: 145, roundTripsMs: [151, 209, 265, 89, 115, 16] },
  Auckland: { latitude: -36.8, longitude: 174.8, roundTripsMs: [132, 182, 258, 118, 127, 28] },
} as const;

export type City = keyof typeof cities;

export const cityNames = Object.keys(cities) as readonly City[];

/** Where the objects of each region are assumed to run. The table has no hub in eastern Europe, so Amsterdam stands in. */
const hubsOfRegions: Readonly<Record<string, (typeof hubs)[number]>> = {
  wnam: "San Jose",
  enam: "Virginia",
  weur: "Amsterdam",
  eeur: "Amsterdam",
  apac: "Singapore",
  "apac-se": "Singapore",
  "apac-ne": "Tokyo",
  oc: "Sydney",
};

/** @throws {Error} if the table has no round trips to the region. */
export function hubOf(region: string): (typeof hubs)[number] {
  const hub = hubsOfRegions[region];
  if (hub === undefined) throw new Error(`no city stands for the region ${region}`);
  return hub;
}

export const roundTripMs = (city: City, region: string): number =>
  cities[city].roundTripsMs[hubs.indexOf(hubOf(region))] ?? Number.NaN;

/** What the platform tells a Worker about a visitor in the city, as `request.cf`. */
export function originIn(city: City): { readonly latitude: string; readonly longitude: string } {
  const { latitude, longitude } = cities[city];
  return { latitude: String(latitude), longitude: String(longitude) };
}
