/**
 * Five regions and their round trips, for `npm run bench -- latency` and `npm run cluster -- --rtt` (`wan-matrix.json`). They are
 * mean ping times between AWS regions on 2021-02-13, rounded to 0.1 ms. The directions differ by less than 0.1 ms.
 * Source: fantoch, the evaluation framework of Atlas and Tempo (github.com/vitorenesduarte/fantoch,
 * `latency_aws/2021_02_13`, commit 27486bad). The AWS regions are us-west-1, ca-central-1, eu-west-1, ap-southeast-1 and
 * sa-east-1.
 */
import matrix from "../../test/support/wan-matrix.json" with { type: "json" };

export const places = {
  wnam: "Northern California",
  enam: "Montreal",
  weur: "Ireland",
  "apac-se": "Singapore",
  sam: "São Paulo",
} as const;

/** The round trips in the format of the cluster launcher. */
export const placeTrips: Readonly<Record<string, number>> = matrix;

/** The default regions of a deployment, and their round trips in ms, which `npm run bench -- cold` simulates too. */
export const defaultRegions: readonly string[] = ["wnam", "enam", "weur"];
export const defaultTrips: Readonly<Record<string, number>> = { "wnam-enam": 66, "enam-weur": 84, "wnam-weur": 140 };

/** A caller far from all default regions: the spare region whose gateway it uses, and its round trips in ms. */
export const farCaller = {
  name: "Sydney",
  region: "oc",
  trips: { "oc-wnam": 140, "oc-enam": 200, "oc-weur": 256 },
} as const;
