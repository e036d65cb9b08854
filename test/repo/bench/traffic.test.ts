import { expect, test } from "vitest";
import { Traffic } from "../../../bench/library/traffic.ts";

test.each([
  ["lost", 9],
  ["repeated", 11],
])("a run fails if the server has %s a write", async (_, applied) => {
  const traffic = new Traffic({ call: async () => undefined, applied: async () => applied });
  await traffic.rate(10, 0);
  await expect(traffic.verify()).rejects.toThrow(`acknowledged 10 writes, but has applied ${applied}`);
});
