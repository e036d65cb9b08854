/** Waits until a local Synod answers a request, whatever the status. */
import { LauncherError } from "./errors.ts";
import type { RuntimeProcess } from "./process.ts";
import { socketRequest } from "./socket-request.ts";

const timeoutMs = 10_000;

export async function untilAnswering(url: string, runtime: RuntimeProcess): Promise<void> {
  // `/version` needs no API token and calls no Durable Object, so the audit log gets no refused request.
  const answer = socketRequest(`${url}/version`, { timeoutMs });
  const ended = runtime.ended.then((end) => {
    throw new LauncherError(`the runtime ${end}\n${runtime.lastOutput}`);
  });
  try {
    await Promise.race([answer, ended]);
  } catch (error) {
    if (error instanceof LauncherError) throw error;
    throw new LauncherError(`the runtime does not answer at ${url}: ${(error as Error).message}`);
  } finally {
    ended.catch(() => undefined);
    answer.catch(() => undefined);
  }
}
