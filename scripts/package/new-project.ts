/** Runs the commands of a project that `synod init` has written, as its user would: with the system's Node and npm. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

/** Long enough for a machine that is very busy. */
const patienceMs = 300_000;

/** Polls until `look` returns something. */
export async function until<Found>(what: string, look: () => Promise<Found | undefined | false>): Promise<Found> {
  for (const end = Date.now() + patienceMs; Date.now() < end; await sleep(200)) {
    const found = await look();
    if (found !== undefined && found !== false) return found;
  }
  throw new Error(`waited in vain for ${what}`);
}

/** The environment without this repository's programs. Wrangler and cf call no outside host, and write only to `scratch`. */
export function userEnvironment(scratch: string): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(SYNOD_|CLOUDFLARE_|WRANGLER_|npm_(?!config_(cache|registry)$))/.test(name),
  );
  const path = (process.env["PATH"] ?? "").split(delimiter).filter((one) => !one.includes("node_modules"));
  return {
    ...Object.fromEntries(inherited),
    PATH: path.join(delimiter),
    // This also turns off cf's check for updates.
    CI: "true",
    DO_NOT_TRACK: "1",
    NO_COLOR: "1",
    npm_config_audit: "false",
    npm_config_update_notifier: "false",
    npm_config_prefer_offline: "true",
    // A killed wrangler leaves its temporary files behind.
    TMPDIR: scratch,
    XDG_CONFIG_HOME: join(scratch, "config"),
    CLOUDFLARE_CF_FETCH_ENABLED: "false",
    // The banner includes the check for updates.
    WRANGLER_HIDE_BANNER: "true",
    WRANGLER_SEND_METRICS: "false",
    WRANGLER_SEND_ERROR_REPORTS: "false",
  };
}

/** Runs a command to its end. @throws {Error} if it fails or warns. */
export function run(cwd: string, env: NodeJS.ProcessEnv, command: string, ...args: readonly string[]): string {
  const startedAt = Date.now();
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    cwd,
    env,
    encoding: "utf8",
    timeout: 2 * patienceMs,
  });
  const [line, printed] = [[command, ...args].join(" "), `${stdout}${stderr}`];
  if (status !== 0) throw new Error(`${line} ended with ${error?.message ?? status}:\n${printed}`);
  if (/\bwarn(ing)?\b/i.test(printed)) throw new Error(`${line} warns:\n${printed}`);
  console.log(`${line}: ${Math.round((Date.now() - startedAt) / 1000)} s`);
  return printed;
}

const wranglerOnFreePort = ["run", "dev", "--", "--ip", "127.0.0.1", "--port", "0", "--inspector-port", "0"];

/**
 * Runs a development server during `work`, and then kills all of its processes, as a crash would.
 * @param args the arguments of npm that start wrangler or Vite.
 */
export async function whileServing<Result>(
  cwd: string,
  env: NodeJS.ProcessEnv,
  work: (url: string) => Promise<Result>,
  args: readonly string[] = wranglerOnFreePort,
): Promise<Result> {
  const child = spawn("npm", args, { cwd, env, detached: true, stdio: ["ignore", "pipe", "pipe"] });
  const closed = once(child, "close");
  let printed = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (bytes: Buffer) => (printed += String(bytes)));
  const kill = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch {
      // All processes of the group have ended.
    }
  };
  // The group does not get the terminal's signals. This runs before the caller's listener removes the directory.
  process.prependOnceListener("exit", kill);
  try {
    const url = await until("the development server", async () => {
      if (child.exitCode !== null) throw new Error("npm run dev has ended");
      return /(?:Ready on|Local:) +(http:\S+?)\/?\s/.exec(printed)?.[1];
    });
    // workerd logs this line when it moves an alarm that is just firing. That depends on timing, and not on the project.
    // wrangler says of each cron trigger that it does not fire in development.
    const ofProject = printed.replaceAll(/^.*(SQLite alarm handler canceled|Scheduled Workers are not).*$/gm, "");
    if (/warning/i.test(ofProject)) throw new Error("npm run dev warns");
    return await work(url);
  } catch (error) {
    console.error(printed);
    throw error;
  } finally {
    process.off("exit", kill);
    kill();
    await closed;
  }
}
