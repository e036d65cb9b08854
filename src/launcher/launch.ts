/**
 * `synod start`: runs Synod on this machine, with all regions in one process of the open-source runtime. Prints the
 * address and some examples, and ends the runtime on request.
 */
import { endSoon, log, print } from "../cli/output.ts";
import { untilStopSignal } from "../cli/signals.ts";
import { LauncherError } from "./errors.ts";
import { readChecks, readFirstPort, readHost, readPath, readRegions } from "./flags.ts";
import { startSingle } from "./single.ts";

type Values = Readonly<Partial<Record<"port" | "base-port" | "host" | "regions" | "data" | "checks", string>>>;

export const launch = async (values: Values, isJson: boolean): Promise<void> => serve(values, isJson).finally(endSoon);

async function serve(values: Values, isJson: boolean): Promise<void> {
  const dataDir = readPath("--data", values.data) ?? ".synod";
  const host = readHost(values.host);
  const options = {
    dataDir,
    host,
    port: readFirstPort("port", values, 8787),
    regions: readRegions(values.regions),
    checkPrivate: readChecks(values.checks),
    environment: process.env,
  };

  const stopped = untilStopSignal();
  const synod = await startSingle({ ...options, log });
  if (!host.startsWith("127.") && host !== "::1") {
    log(`synod: every client that reaches ${host} can read and write, because a local Synod needs no token`);
  }
  const { url, regions } = synod;
  print(isJson ? `${JSON.stringify({ url, regions, data: dataDir })}\n` : greeting(url, regions, dataDir));
  const end = await Promise.race([stopped, synod.ended]);
  await synod.stop();
  if (end !== "stopped") throw new LauncherError(`the runtime ${end} unexpectedly`);
}

function greeting(url: string, regions: readonly string[], dataDir: string): string {
  return `Synod is up at ${url}
  regions  ${regions.join(", ")}
  data     ${dataDir}

Try
  curl -X PUT --data-binary hello ${url}/kv/greeting
  curl ${url}/kv/greeting
  curl -X PUT --data-binary blue ${url}/decisions/colour
  curl ${url}/status

Ctrl-C ends it.
`;
}
