/** Runs `npm start` of a checkout, of this one or of a released version, on a free port. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";

export interface Launched {
  readonly url: string;
  readonly stop: () => Promise<void>;
}

/** @param flags besides `--port` and `--data`. */
export async function launch(checkout: string, data: string, flags: readonly string[] = []): Promise<Launched> {
  const args = [join(checkout, "scripts/start.ts"), "--port", "0", "--data", data, ...flags];
  const child = spawn(process.execPath, args, { cwd: checkout, stdio: ["ignore", "pipe", "pipe"] });
  const closed = once(child, "close");
  let printed = "";
  const url = await new Promise<string>((resolve, reject) => {
    const hear = (bytes: Buffer): void => {
      printed += bytes.toString();
      const found = /^Synod is up at (http:\S+)/m.exec(printed)?.[1];
      if (found !== undefined) resolve(found);
    };
    child.stdout.on("data", hear);
    child.stderr.on("data", hear);
    child.once("close", () => reject(new Error(`npm start ended: ${printed}`)));
  });
  return {
    url,
    async stop() {
      child.kill("SIGINT");
      await closed;
    },
  };
}
