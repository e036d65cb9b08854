/** Runs `programs/caller.ts`, and collects the results of its calls. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { scratchFile } from "./recipes.ts";

export interface Caller {
  readonly name: string;
  /** The instance that has answered each successful call, and the error of each failed one. */
  readonly answers: string[];
  readonly failures: string[];
}

/** @param resolver the name server in the caller's /etc/resolv.conf. */
export function startCaller(name: string, url: string, resolver = "127.0.0.1"): Caller {
  const resolvConf = scratchFile(`resolv-${name}.conf`, `nameserver ${resolver}`);
  // The C library must not ask a cache of the machine, which it could reach through a Unix socket.
  const nsswitchConf = scratchFile(`nsswitch-${name}.conf`, "hosts: dns");
  const script = 'mount --bind "$1" /etc/resolv.conf && mount --bind "$2" /etc/nsswitch.conf && shift 2 && exec "$@"';
  const program = [process.execPath, join(import.meta.dirname, "programs/caller.ts"), url];
  const command = ["sh", "-c", script, "sh", resolvConf, nsswitchConf, ...program];
  const child = spawn("unshare", ["--map-root-user", "--mount", ...command], { stdio: ["ignore", "pipe", "inherit"] });

  const caller: Caller = { name, answers: [], failures: [] };
  createInterface(child.stdout).on("line", (line) => {
    if (line.startsWith("ok ")) caller.answers.push(line.slice("ok ".length));
    else caller.failures.push(line);
  });
  return caller;
}
