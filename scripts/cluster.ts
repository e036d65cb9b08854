/**
 * `npm run cluster`: starts one process for each region, with links between them that can be delayed and cut. Standard
 * output contains only JSON, one object in each line, for programs. Messages for people go to standard error.
 */
import { readFileSync } from "node:fs";
import { endSoon, log, print } from "../src/program/output.ts";
import { parseRoundTrips } from "../src/launcher/links/round-trips.ts";
import { startCluster } from "../src/launcher/cluster.ts";
import { explain, UsageError } from "../src/program/errors.ts";
import { readFlags } from "../src/cli/flags.ts";
import { readChecks, readFirstPort, readPath, readPort, readRegions } from "../src/launcher/flags.ts";
import { checkNames, defaultRegions } from "../src/launcher/regions.ts";
import { untilStopSignal } from "../src/program/signals.ts";

const help = `Synod on this machine, one process for each region.

  npm run cluster -- [flags]

  --regions A,B,C      3 or 5 regions (${defaultRegions.join(",")}, or those of the existing data)
  --spare A,B          further regions to run, so that \`synod regions\` can move namespaces there; the data remembers them
  --base-port PORT     the first region's gateway; the others follow; 0 finds free ones (8800). Also --port
  --data DIR           the directory of all data (a temporary directory, removed at the end)
  --rtt FILE           round trips in milliseconds between regions: {"wnam-enam": 60}
  --checks WHERE       what health checks and pushes may call: public addresses, or also private ones and this machine (public)
  --control-port PORT  the port of an HTTP API that controls links and regions (none)
  --help               this text

The API of --control-port listens on loopback, and needs no token:
  POST /regions/REGION/kill     ends the region's process with SIGKILL, and keeps its data
  POST /regions/REGION/restart  starts the region again, with its data
  POST /regions/REGION/wipe     deletes the region's storage, and starts the region again
  PUT /links/FROM/TO            {"cut":true} cuts that direction of a link, and {"delayMs":40} delays it
  GET /links, DELETE /links     list all links, or reset them

SYNOD_TOKEN, SYNOD_AUDIT and SYNOD_MASS_EXPIRY_PERCENT, _LEAST and _HOLD_TTLS in the environment have the same meaning as in a
deployment. Without SYNOD_TOKEN, requests need no token. That takes SYNOD_OPEN=true if the data has had a token.
SSL_CERT_FILE names a PEM file with private certificate authorities, for health checks, pushes and JWT issuers.
Each region prints {"region","url","pid"}; {"ready":true} follows when all answer. A region whose process ends by itself
prints {"region","ended","startsAgainInMs"}, and {"region","url","pid"} once it answers again.
`;

async function main(): Promise<void> {
  const flags = ["regions", "spare", "base-port", "port", "data", "rtt", "checks", "control-port"] as const;
  const { help: wanted, values } = readFlags(flags, process.argv.slice(2), 0, [], { spare: true });
  if (wanted) {
    print(help);
    return;
  }
  const control = values["control-port"];
  const stopped = untilStopSignal();
  const cluster = await startCluster({
    ...readRegions(values.regions),
    spare: values.spare === undefined ? [] : checkNames(values.spare.split(",")),
    basePort: readFirstPort("base-port", values, 8800),
    dataDir: readPath("--data", values.data),
    rtt: readRoundTrips(values.rtt),
    links: values.rtt !== undefined || control !== undefined,
    checkPrivate: readChecks(values.checks),
    environment: process.env,
    controlPort: control === undefined ? undefined : readPort("--control-port", control, 0),
    log,
    restartPolicy: {
      ended: (region, ended, startsAgainInMs) => printEvent({ region, ended, startsAgainInMs }),
      started: ({ region, url, pid }) => printEvent({ region, url, pid }),
    },
  });
  for (const { region, url, pid } of cluster.regions) printEvent({ region, url, pid });
  printEvent({ ready: true });
  if (cluster.controlUrl !== undefined) log(`synod: control at ${cluster.controlUrl}`);
  await stopped;
  await cluster.stop();
}

function readRoundTrips(file: string | undefined): Readonly<Record<string, unknown>> {
  if (file === undefined) return {};
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    throw new UsageError(`--rtt cannot be read: ${(error as Error).message}`);
  }
  return parseRoundTrips(text, file);
}

const printEvent = (value: unknown): void => print(`${JSON.stringify(value)}\n`);

await main().catch(explain);
endSoon();
