/**
 * The regions in which objects can be placed: Cloudflare's location hints.
 * @see https://developers.cloudflare.com/durable-objects/reference/data-location/
 */
export const locationHints = [
  "wnam",
  "enam",
  "sam",
  "weur",
  "eeur",
  "apac",
  "apac-ne",
  "apac-se",
  "oc",
  "afr",
  "me",
] as const;
export type LocationHint = (typeof locationHints)[number];
export const isLocationHint = (region: string): region is LocationHint => locationHints.some((hint) => hint === region);
