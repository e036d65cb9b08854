/** `npm run bench -- doctor`: whether `synod doctor --measure` finds the known delays and the wrong clock of a cluster. */
import { spawn } from "node:child_process";
import { json } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import type { Figure } from "../src/cli/doctor/figures.ts";
import { startCluster } from "../src/launcher/cluster.ts";
import { urlOf } from "../test/support/processes/gateway.ts";
import { runBenchmark, whole, type Report, type Run } from "./run.ts";
import { startDelayProxy } from "./servers/delay-proxy.ts";
import { faults } from "./worker/known-faults.ts";

/** Round trips in ms. They are longer than real ones, so that this machine's own work is a small part of each time. */
const toGatewayMs = 100;
const rtt = { "wnam-enam": 300, "wnam-weur": 400, "enam-weur": 350 };
const toMajorityMs = rtt["wnam-enam"];

/** The true value of each row of the command's table. After the silence, the gateway first reads the token's record. */
const known: Readonly<Record<string, number>> = {
  "proposal, warm": toGatewayMs + toMajorityMs,
  "proposal, after silence": toGatewayMs + 2 * toMajorityMs,
  "lookup, warm": toGatewayMs + toMajorityMs,
  "lookup, after silence": toGatewayMs + 2 * toMajorityMs,
  "time, warm": toGatewayMs,
  "time, after silence": toGatewayMs + toMajorityMs,
  "start of an object": faults.startMs,
  "enam, round trip": rtt["wnam-enam"],
  "weur, round trip": rtt["wnam-weur"],
  [`${faults.region}, clock offset`]: faults.offsetMs,
};

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

async function measure({ resources }: Run): Promise<Report> {
  const token = "the-root-token-of-this-benchmark";
  const cluster = await startCluster({
    rtt,
    entry: pathOf("worker/wrong-clock.ts"),
    dataDir: resources.subdirectory("synod"),
    environment: { SYNOD_TOKEN: token },
  });
  resources.add(cluster.stop);
  const url = await startDelayProxy(resources, urlOf(cluster, "wnam"), toGatewayMs);
  const doctor = spawn(process.execPath, [pathOf("../src/cli/main.ts"), "doctor", "--measure", "--json"], {
    env: { ...process.env, SYNOD_URL: url, SYNOD_TOKEN: token, SYNOD_NAMESPACE: "" },
    stdio: ["ignore", "pipe", "inherit"],
  });
  resources.add(() => void doctor.kill("SIGKILL"));
  const report = (await json(doctor.stdout)) as { readonly ok: boolean; readonly figures: readonly Figure[] };
  if (!report.ok) throw new Error(`synod doctor has failed: ${JSON.stringify(report)}`);
  const rows = Object.entries(known).map(([name, knownMs]) => {
    const measuredMs = Number.parseFloat(report.figures.find(({ figure }) => figure === name)?.measured ?? "");
    return [name, whole(knownMs), whole(measuredMs), (100 * (measuredMs / knownMs - 1)).toFixed(1)];
  });
  return { tables: { doctor: [["Figure", "Known, ms", "Measured, ms", "Difference, %"], ...rows] } };
}

await runBenchmark({
  name: "doctor",
  method: `Three region processes, with round trips of ${Object.values(rtt).join(", ")} ms. The command is ${toGatewayMs} ms from the gateway in wnam.
The clock in ${faults.region} is ${faults.offsetMs} ms ahead, and each region's clock takes ${faults.startMs} ms to start.
The known times are those of the network alone. The measured ones also have this machine's work. A run takes four minutes.`,
  measure,
});
