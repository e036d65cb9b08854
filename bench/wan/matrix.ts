/**
 * Five regions and their round trips, for `npm run bench -- latency` and `npm run cluster -- --rtt` (`wan-matrix.json`). They are
 * mean ping times between AWS regions on 2021-02-13, rounded to 0.1 ms. The directions differ by less than 0.1 ms.
 * Source: fantoch, the evaluation framework of Atlas and Tempo (github.com/vitorenesduarte/fantoch,
 * `latency_aws/2021_02_13`, commit 27486bad). wnam is us-west-1 (N. California), enam ca-central-1 (Montreal), weur
 * eu-west-1 (Ireland), apac-se ap-southeast-1 (Singapore), and sam sa-east-1 (São Paulo).
 */
import { readFileSync } from "node:fs";
import { checkRoundTrips, parseRoundTrips, type RoundTrips } from "../../src/launcher/links/round-trips.ts";

export const wanRegions = ["wnam", "enam", "weur", "apac-se", "sam"] as const;

const file = new URL("../../test/support/wan-matrix.json", import.meta.url);

/** The matrix in the format of the cluster launcher. */
export const wanTable: Readonly<Record<string, unknown>> = parseRoundTrips(readFileSync(file, "utf8"), file.pathname);

export const wanRoundTrips: RoundTrips = checkRoundTrips(wanTable, wanRegions);
