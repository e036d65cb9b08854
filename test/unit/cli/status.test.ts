/** How long `synod status` waits for a server that hashes its data. */
import { expect, it, onTestFinished, vi } from "vitest";
import { invoke } from "../../../src/cli/command.ts";
import { status } from "../../../src/cli/status/status.ts";

const state = { cluster: "c", namespace: "n", leader: null, acceptors: [], replicas: [], clocks: [], warnings: [] };

it.for([
  ["--digest", 0],
  ["--digest --timeout 20", 3],
] as const)("synod status %s exits with %i if the status takes 80 s", async ([flags, exitCode]) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance", "Date"] });
  onTestFinished(() => {
    vi.useRealTimers();
    vi.restoreAllMocks();
  });
  vi.spyOn(process.stdout, "write").mockReturnValue(true);
  vi.spyOn(globalThis, "fetch").mockImplementation(async (url) => {
    if ((url as string).includes("/attention")) return Response.json({ items: [], filtered: false });
    return new Promise<Response>((resolve) => setTimeout(() => resolve(Response.json(state)), 80_000));
  });

  const ended = invoke(status, `${flags} --url http://127.0.0.1:1`.split(" ")).catch(
    (error: unknown) => (error as { readonly exitCode: number }).exitCode,
  );
  await vi.advanceTimersByTimeAsync(101_000);
  expect(await ended).toBe(exitCode);
});

it("prints the status, but exits with 3, if the list of what needs attention cannot be read", async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  vi.spyOn(process.stderr, "write").mockReturnValue(true);
  vi.spyOn(globalThis, "fetch").mockImplementation(async (url) =>
    (url as string).includes("/attention") ? new Response("no", { status: 400 }) : Response.json(state),
  );
  expect(await invoke(status, ["--url", "http://127.0.0.1:1"])).toBe(3);
  expect(write).toHaveBeenCalledOnce();
});
