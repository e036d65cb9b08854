/** `synod ntp`: answers NTP clients over UDP with a deployment's time. Never sets a clock: that is chronyd's task. */
import type { Conclusion } from "../../time/estimator/estimator.ts";
import { command, type Invocation } from "../command.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { readEndpoint, readRegions, readUrl, apiTokenOf } from "../flags.ts";
import * as output from "../../program/output.ts";
import { fetchRegions } from "../regions.ts";
import { untilStopSignal } from "../../program/signals.ts";
import { serveNtp } from "../../bridges/ntp/server.ts";
import { Upstream } from "../../bridges/ntp/upstream.ts";

const flags = {
  from: { value: "URL", about: "the deployment to ask, over HTTP" },
  listen: { value: "ADDRESS:PORT", about: "where to answer NTP, over UDP (127.0.0.1:11123)" },
  regions: {
    value: "A,B,C",
    list: true,
    about: "the regions whose clocks are asked; most must agree (all of /time/regions)",
  },
};

export const ntp = command({
  name: "ntp",
  about: "answer NTP clients (chronyd, ntpdig) with Synod's time",
  usage: ["--listen 127.0.0.1:11123 --from URL"],
  flags,
  notes: `While most of the regions do not agree, the answers say "not synchronised" (leap 3). Clients that ask too often get RATE.
This program never sets the machine's clock. SYNOD_TOKEN in the environment is the API token.`,
  run,
});

async function run({ values }: Invocation<keyof typeof flags>): Promise<number> {
  const listen = readEndpoint("--listen", values.listen ?? "127.0.0.1:11123");
  const from = readUrl("--from", values.from);
  const token = apiTokenOf(process.env);
  const named = values.regions === undefined ? undefined : readRegions("--regions", values.regions);
  const stopped = untilStopSignal();
  const log = (line: string): void => output.log(`synod: ${line}`);
  // Binds the port before it sends any request, so that a port in use is reported first.
  let upstream: Upstream | null = null;
  const server = await serveNtp(listen, () => upstream?.read() ?? null, log);
  try {
    const regions = named ?? (await untilReachable(from, token, log, stopped));
    if (regions === "stopped") return 0;
    const clock = new Upstream({ from, regions, token, ...changeLogger(log, () => clock.status()) });
    upstream = clock;
    upstream.start();
    const { address, port } = server.endpoint;
    log(`answering NTP on ${address}:${port}, with the time of ${regions.join(", ")} at ${from}`);
    await stopped;
    return 0;
  } finally {
    upstream?.stop();
    await server.stop();
    output.endSoon();
  }
}

/** Waits until the deployment names its regions. Meanwhile NTP clients get the answer "not synchronised" (leap 3). */
async function untilReachable(
  from: string,
  token: string | undefined,
  log: (line: string) => void,
  stopped: Promise<"stopped">,
): Promise<readonly string[] | "stopped"> {
  for (let lastLogged = ""; ;) {
    try {
      return await fetchRegions(from, token);
    } catch (error) {
      if (!(error instanceof CommandError) || error instanceof UsageError) throw error;
      if (error.message !== lastLogged) log(`${error.message}; trying again`);
      lastLogged = error.message;
    }
    const pause = new Promise<"again">((resolve) => setTimeout(() => resolve("again"), 2_000).unref());
    if ((await Promise.race([stopped, pause])) === "stopped") return "stopped";
  }
}

/** Callbacks for the clock that log only when its state changes, and not after every round of measurements. */
function changeLogger(log: (line: string) => void, status: () => ReturnType<Upstream["status"]>) {
  let last = "";
  const logChange = (key: string, line: string): void => {
    if (key !== last) log(line);
    last = key;
  };
  return {
    concluded(conclusion: Conclusion): void {
      if (conclusion.type === "refused") {
        logChange(conclusion.reason, `not steered: ${conclusion.reason}`);
        return;
      }
      const { estimate, earliest, latest } = status();
      // `Date.now()` is rounded down, by half a millisecond on average.
      const away = (estimate ?? 0) - (Date.now() + 0.5);
      const liars = conclusion.falsetickers.length === 0 ? "" : `; falsetickers: ${conclusion.falsetickers.join(", ")}`;
      const figures = `this machine's clock is ${away.toFixed(1)} ms behind, give or take ${((latest - earliest) / 2).toFixed(1)} ms`;
      logChange(`synchronised${liars}`, `synchronised: ${figures}${liars}`);
    },
    failed: (what: string): void => logChange(what, what),
  };
}
