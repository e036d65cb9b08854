/** Runs a measured client in a Node process of its own, so that it shares no heap, event loop or compiled code. */
import type { Serializable } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import type { Resources } from "../test/support/measuring/resources.ts";

/**
 * @param file gets `given` as JSON in its first argument. It sends one message when it is ready, and one for each request.
 * @returns a function that sends a request, and resolves with its reply.
 */
export async function startChild<Reply>(
  resources: Resources,
  file: string,
  given: unknown,
  nodeFlags: readonly string[] = [],
): Promise<(request: Serializable) => Promise<Reply>> {
  const args = [...nodeFlags, join(import.meta.dirname, file), JSON.stringify(given)];
  const child = resources.spawn(process.execPath, args, ["ignore", "ignore", "inherit", "ipc"], "SIGKILL");
  const ended = once(child, "close").then(() => []);
  const reply = async (): Promise<Reply> => {
    const [message] = (await Promise.race([once(child, "message"), ended])) as readonly Reply[];
    return message ?? Promise.reject(new Error(`bench/${file} has ended`));
  };
  await reply();
  return async (request) => {
    child.send(request);
    return reply();
  };
}
