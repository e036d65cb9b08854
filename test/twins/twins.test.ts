/** Checks that each twin's edits still apply. `npm run twins` runs the twins, and `test/sim` runs a few. */
import { describe, expect, it } from "vitest";
import { catalogue, harmless } from "./catalogue/all.ts";
import { fileOf, sourceOf } from "./sources.ts";
import { appliedAll, editsOf } from "./twin.ts";

/** Every rule that a single mistake can break. C2 is omitted, because it fails as a result of others. */
const rules =
  "A1 A2 A3 A4 B1 B2 C1 D1 D2 D3 E1 E2 E3 E4 E5 E6 F1 F2 F3 F4 F5 F6 H1 H2 J1 J2 J3 J4 J5 J6 J7 J8 J9 K1 K2 K3 L1 L10 L11 L12 L2 L3 L4 L5 L6 L7 L8 L9 N1 N2 N3 N4 P1 P2 P3 P4 Q1 Q2 R1 R2 R3 R4 R5 R6 S1 S10 S11 S12 S13 S2 S3 S4 S5 S6 S7 S8 S9 T1 T2 T3 T4 U1 U2 V1 V2 V3 V4 V5 W1 X1 X2 X3 X4 X5 X6";

describe("broken twins", () => {
  it.each([...catalogue, harmless].map((twin) => [twin.name, twin] as const))("%s fits the code", (_, twin) => {
    for (const [file, edits] of Map.groupBy(editsOf(twin), fileOf)) {
      const source = sourceOf(file);
      expect(appliedAll(edits, source)).not.toBe(source);
    }
    if (twin.check.startsWith("test/")) expect(sourceOf(twin.check)).not.toBe("");
  });

  it("have names of their own, and one for each rule", () => {
    expect(new Set(catalogue.map(({ name }) => name)).size).toBe(catalogue.length);
    const named = new Set(catalogue.map(({ rule }) => rule));
    for (const unnumbered of ["bounds", "liveness"]) named.delete(unnumbered);
    expect([...named].toSorted()).toEqual(rules.split(" "));
  });
});
