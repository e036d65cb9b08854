/** Names this process for people who ask who holds a lock, leads an election or runs a job. */
import { newIdentity } from "./identity.ts";
import { isInWorker } from "./runtime.ts";

/** The globals of Node, Bun and Deno that are used here. Any of them may be missing. */
interface Platform {
  readonly process?: {
    readonly pid?: number;
    readonly getBuiltinModule?: (name: "os") => { hostname(): string };
  };
  readonly Deno?: { readonly permissions: { querySync(wanted: object): { readonly state: string } } };
}

let known: string | undefined;

/** `HOST:PID`. Workers and browsers have neither, and get a random id for the isolate or the page. */
export const processName = (): string => (known ??= nameOn(globalThis as Platform));

export function nameOn(platform: Platform): string {
  const id = (): string => newIdentity().slice(-6);
  if (isInWorker()) return `worker:${id()}`;
  const pid = platform.process?.pid;
  // Without a host name the process id is not enough, because it is 1 in most containers.
  return pid === undefined ? `browser:${id()}` : `${hostOn(platform) ?? `process-${id()}`}:${pid}`;
}

function hostOn({ process, Deno }: Platform): string | undefined {
  try {
    // Without the permission, Deno would stop the program to ask for it.
    if (Deno !== undefined && Deno.permissions.querySync({ name: "sys", kind: "hostname" }).state !== "granted")
      return undefined;
    // Loading the module in the usual way would break bundlers for browsers.
    return process?.getBuiltinModule?.("os").hostname().slice(0, 128);
  } catch {
    return undefined;
  }
}
