/** How the command prints long lists. */
import { expect, it, onTestFinished, vi } from "vitest";
import { printEach } from "../../../src/cli/verbs/verbs.ts";

it("prints many lines with few writes, and all lines before a failure", async () => {
  const written: string[] = [];
  const write = vi.spyOn(process.stdout, "write").mockImplementation((text, done: unknown) => {
    written.push(String(text));
    (done as () => void)();
    return true;
  });
  onTestFinished(() => write.mockRestore());

  const numbers = Array.from({ length: 5000 }, (_, at) => at);
  async function* failing(): AsyncGenerator<number> {
    yield* numbers;
    await Promise.reject(new Error("the next page has failed"));
  }
  await expect(printEach(failing())).rejects.toThrow("the next page has failed");
  expect(written.join("")).toBe(`${numbers.join("\n")}\n`);
  expect(written).toHaveLength(2);
});
