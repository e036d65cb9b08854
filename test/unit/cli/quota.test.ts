import { expect, it } from "vitest";
import { explained } from "../../../src/cli/verbs/client.ts";
import { SynodError } from "../../../src/client/index.ts";
import { readSize } from "../../../src/cli/settings/quota.ts";

it.each([
  ["1000000", 1e6],
  ["7 B", 7],
  ["2kb", 2e3],
  [" 500MB ", 5e8],
  ["1.5 GB", 1.5e9],
  ["2KiB", 2048],
  ["2MiB", 2 ** 21],
  ["2GiB", 2 ** 31],
])("the size %s is %i bytes", (text, bytes) => {
  expect(readSize(text)).toBe(bytes);
});

it.each(["", "5G", "-1", "1,5GB", "1e9", "99999999999GB"])("%j is no size", (text) => {
  expect(() => readSize(text)).toThrow("such as 500MB");
});

it.each([
  ["quota-exceeded", 507, 1],
  ["no-quorum", 503, 3],
] as const)("after %s (%i), the exit code is %i", async (code, status, exitCode) => {
  const refused = explained(async () => Promise.reject(new SynodError(code, "no", { status, outcome: "not-applied" })));
  await expect(refused).rejects.toMatchObject({ exitCode });
});

it("suggests synod status and local reads if no majority answers", async () => {
  const refused = explained(async () => Promise.reject(new SynodError("no-quorum", "no", { status: 503 })));
  await expect(refused).rejects.toThrow(/See `synod status`.*--consistency local/);
});
