/** Prepares a system for the loads of `loads.ts`, and sends them. */
import type { Resources } from "../../test/support/measuring/resources.ts";
import type { System } from "../../test/support/measuring/system.ts";
import { letSettle } from "../comparison.ts";
import type { Run } from "../run.ts";
import { base64 } from "../servers/etcd.ts";
import { keyCount, keyOf, manyConnections, putsPerRequest, requestsOf, valueOf, type Load } from "./loads.ts";
import { pipeline } from "./pipeline.ts";
import { runWrk, type Answered, type Turn } from "./wrk.ts";

/** The runtime needs about this many requests to compile its hot code. */
const warmUpRequests = 30_000;

/** Puts a system under a load for one turn. The result counts each put of a batch. */
export async function send(resources: Resources, system: System, load: Load, turn: Turn): Promise<Answered> {
  const { gateways, language } = system;
  if (load === "pipeline") return pipeline(gateways[turn.round % gateways.length] ?? "", turn.seconds);
  const { operations, perSecond, p50Ms } = await runWrk(resources, gateways, requestsOf(load, language), turn);
  const each = load === "batch" ? putsPerRequest : 1;
  return { operations: each * operations, perSecond: each * perSecond, p50Ms };
}

/** A turn of one system in a comparison. Its first second is not measured, as the runtime has evicted idle objects. */
export const turnOf =
  ({ resources, isQuick }: Pick<Run, "resources" | "isQuick">, system: System, load: Load, connections: number) =>
  async (round: number): Promise<number> => {
    // With random ids, the unmeasured part must outlast the decisions whose rows acceptors put off.
    const isRandom = load === "random-ids";
    if (!isQuick) await send(resources, system, load, { connections, seconds: isRandom ? 4 : 1, round });
    const { perSecond } = await send(resources, system, load, { connections, seconds: isQuick ? 1 : 2, round });
    if (isRandom) await letSettle();
    return perSecond;
  };

/**
 * Writes every key through one gateway and reads through another, to verify that the system does the work. Then runs
 * unmeasured loads, so that the runtime compiles its hot code as on a long-running server.
 */
export async function prepare(resources: Resources, system: System, warmUpSeconds: number): Promise<void> {
  const { gateways } = system;
  const [first = "", last = ""] = [gateways[0], gateways.at(-1)];
  for (const request of requestsOf("batch", system.language)) await sendOne(first, request);
  for (const key of [0, putsPerRequest, keyCount - 1].map(keyOf)) {
    if ((await read(last, system, key)) !== valueOf(key)) throw new Error(`${system.name} does not have ${key}`);
  }
  if (warmUpSeconds === 0) return;
  const turn = { connections: manyConnections, seconds: warmUpSeconds, round: 0 };
  await send(resources, system, "decisions", turn);
  // On a slow machine, one turn is not enough.
  for (let done = 0; done < warmUpRequests;) done += (await send(resources, system, "mixed", turn)).operations;
}

async function read(gateway: string, { language }: System, key: string): Promise<string | undefined> {
  if (language === "synod") return (await fetch(`${gateway}/kv/${key}`)).text();
  const body = JSON.stringify({ key: base64(key) });
  const said = (await (await fetch(`${gateway}/v3/kv/range`, { method: "POST", body })).json()) as {
    readonly kvs?: readonly { readonly value: string }[];
  };
  const [found] = said.kvs ?? [];
  return found === undefined ? undefined : Buffer.from(found.value, "base64").toString();
}

/** Sends a request of the load generator, so that the check covers the measured requests. */
async function sendOne(gateway: string, request: string): Promise<void> {
  const [method, path] = request.split(" ");
  const body = request.slice(request.indexOf("\r\n\r\n") + 4);
  const headers = { "content-type": "application/json" };
  const response = await fetch(gateway + path, { method: method ?? "", headers, body });
  const said = await response.text();
  if (!response.ok || said.includes('"problem"')) throw new Error(`${gateway}${path}: ${response.status} ${said}`);
}
