/** Runs the server of a tool, such as Vite or wrangler, until the test ends. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished } from "vitest";
import { freePort } from "../../interop/etcd/servers.ts";

export interface Server {
  readonly url: string;
  readonly stop: () => Promise<void>;
  /** Sends a request, and returns the body of its response. */
  readonly text: (path: string, method?: string) => Promise<string>;
  readonly log: () => string;
}

/** Appends `--port` to the command, and waits until the server has printed its address. */
export async function serving(
  cwd: string,
  [file = "", ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<Server> {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  // The tool gets a process group, because npm does not pass a signal to all processes of a script.
  const child = spawn(file, [...args, "--port", String(port)], { cwd, env, detached: true });
  const closed = once(child, "close");
  let log = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (log += String(chunk)));

  const signalGroup = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGTERM");
    } catch {
      // All processes of the group have ended.
    }
  };
  let stopping: Promise<unknown> | undefined;
  const stop = async (): Promise<void> => {
    if (stopping === undefined) signalGroup();
    await (stopping ??= closed);
    process.off("exit", signalGroup);
  };
  // The group does not get the terminal's signals.
  process.once("exit", signalGroup);
  onTestFinished(async ({ task }) => {
    await stop();
    if (task.result?.state === "fail") console.error(`${[file, ...args].join(" ")} has printed:\n${log}`);
  });

  await expect.poll(() => log.includes(url) || child.exitCode !== null).toBe(true);
  expect(child.exitCode, log).toBeNull();
  const text = async (path: string, method = "GET"): Promise<string> => (await fetch(url + path, { method })).text();
  return { url, stop, text, log: () => log };
}
