/**
 * Checks that a site still works. A stopped object stays stopped, and a busy machine does not stay busy. So each check
 * needs to succeed only once in many tries.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { send } from "../requests/http.ts";
import { describe } from "../requests/judge.ts";
import { validRequest } from "../requests/stage.ts";
import type { Site } from "./sites.ts";
import type { Stage } from "./stage.ts";

const promptMs = 1000;

/** @param faultOf returns null if all is well. @throws {Error} with the last fault, if it lasts for `seconds`. */
export async function eventually(seconds: number, faultOf: () => Promise<string | null>): Promise<void> {
  const endsAt = performance.now() + seconds * 1000;
  for (let fault = await faultOf(); fault !== null; fault = await faultOf()) {
    if (performance.now() > endsAt) throw new Error(`for ${seconds} s, ${fault}`);
    await sleep(200);
  }
}

/** The gateway falls back to other replicas, so only the header shows which one has answered. */
async function readFault({ region, url }: Site["gateways"][number], { root }: Stage): Promise<string | null> {
  const { target, headers } = validRequest(root, "GET", "/kv?prefix=none&consistency=linearizable");
  const signal = AbortSignal.timeout(promptMs);
  try {
    const response = await fetch(url + target, { headers: { ...headers, "probe-home": region }, signal });
    await response.arrayBuffer();
    const answering = response.headers.get("synod-region");
    return response.ok && answering === region ? null : `a read for ${region} got ${response.status} from ${answering}`;
  } catch (error) {
    return `the replica in ${region} has not answered a read within ${promptMs} ms: ${String(error)}`;
  }
}

async function timerFault(url: string): Promise<string | null> {
  const reply = await send(url, { method: "GET", target: "/_probe/timers", headers: {} });
  if (reply.status !== 200) return `the probe of the timers got ${describe(reply)}`;
  const { all, late } = JSON.parse(reply.text) as Readonly<Record<"all" | "late", readonly string[]>>;
  if (!all.includes("REPLICA")) return "the probe of the timers found no replica";
  return late.length === 0 ? null : `no timer has fired in these objects: ${late.join(", ")}`;
}

/** Each object runs a new timer, and each replica answers a linearizable read. */
export async function checkObjects({ gateways }: Site, stages: readonly Stage[]): Promise<void> {
  for (const url of new Set(gateways.map((one) => one.url))) await eventually(30, async () => timerFault(url));
  for (const stage of stages)
    for (const gateway of gateways) await eventually(30, async () => readFault(gateway, stage));
}

/** Synod still acts by itself: a key expires, and a health check calls the driver's listener. */
export async function checkDuties(url: string, { root, callAt }: Stage, calls: ReadonlySet<string>): Promise<void> {
  const call = callAt(url);
  const path = `/checked-${new URL(url).port}`;
  const checks = [{ kind: "http", id: "page", url: `http://127.0.0.1:${root.port}${path}`, interval: 10 }];
  const instance = { address: "127.0.0.1", port: root.port, checks };
  const registered = await call("PUT", "/services/checked/checked", instance);
  const stored = await call("PUT", "/kv/expiring?ttl=1", 1);
  if ("code" in registered || "code" in stored) throw new Error(`refused: ${JSON.stringify([registered, stored])}`);

  await eventually(60, async () => (calls.has(path) ? null : "no health check has run"));
  await eventually(60, async () => {
    const { status } = await send(url, validRequest(root, "GET", "/kv/expiring"));
    return status === 404 ? null : "a key has not expired";
  });
}
