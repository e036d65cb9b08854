/** A gateway's limit of pipelines counts only the open ones. */
import { expect, it, vi } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { isolateMemory } from "../../../../workers/isolate/memory.ts";
import { freshNamespace } from "../../api.ts";
import { ClientEnd, upgrade } from "../../sockets.ts";
import { pipelinesOf } from "../../../../workers/features/keys/routes/pipeline.ts";

const open = async (ns: string): Promise<Response> => upgrade(`${ns}/pipeline`);

it("a gateway holds so many pipelines, and the one that was silent longest gives way", async () => {
  const pipelines = pipelinesOf({ memory: isolateMemory });
  const limit = vi.spyOn(limits.gateway, "pipelines" as never, "get" as never);
  limit.mockReturnValue(2 as never);
  const ns = freshNamespace();
  // Those that earlier tests left open give way to the first two.
  const ends = [new ClientEnd(await open(ns)), new ClientEnd(await open(ns))];
  expect(pipelines.size).toBe(2);
  ends.push(new ClientEnd(await open(ns)));
  expect(pipelines.size).toBe(2);
  for (const { socket, closed } of ends) {
    socket.close(1000, "done");
    await closed;
  }
  await expect.poll(() => pipelines.size).toBe(0);
  limit.mockRestore();
});
