/** The warning of `/status?digest=true` about replicas whose complete digests differ. */
import { expect, it } from "vitest";
import { messagesOf } from "../../../../../src/support/text/warnings.ts";
import { digestWarnings } from "../../../../../workers/features/status/routes/rows.ts";

const sound = { version: "0.3.0", applied: 7, digest: "a" };
const warningsWith = (third: object): readonly string[] =>
  messagesOf(
    digestWarnings([
      { region: "wnam", reachable: true, ...sound },
      { region: "enam", reachable: true, ...sound },
      { region: "weur", reachable: true, ...third },
    ]),
  );

it("[L2] names the replicas that have other rows after the same slot", () => {
  expect(warningsWith({ ...sound, digest: "b" })).toEqual([
    "after slot 7 the replicas have different rows: wnam, enam have the digest a; weur has the digest b",
  ]);
});

it.for([
  { name: "the same digest", third: sound },
  { name: "another slot", third: { ...sound, applied: 8, digest: "b" } },
  { name: "another version", third: { applied: 7, digest: "b" } },
  { name: "no digest", third: { version: "0.3.0", applied: 7 } },
])("does not warn of a replica with $name", ({ third }) => {
  expect(warningsWith(third)).toEqual([]);
});

it("does not compare replicas without data, or those that report no version", () => {
  for (const same of [{ version: "0.3.0", applied: 0 }, { applied: 7 }]) {
    const replicas = ["wnam", "enam"].map((region) => ({ region, reachable: true, digest: region, ...same }));
    expect(messagesOf(digestWarnings(replicas))).toEqual([]);
  }
});
