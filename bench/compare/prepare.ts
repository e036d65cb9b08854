/**
 * Prepares a system for measurement. Writes every key through one gateway and reads through another, to verify that the
 * system does the work. Then runs an unmeasured load, so that the runtime compiles its hot code as on a long-running
 * server. Used by `bench/main.ts` and `bench/versions.ts`.
 */
import { base64 } from "../servers/etcd.ts";
import { keyCount, keyOf, putsPerRequest, requestsOf, defaultConnections, valueOf } from "./loads.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import type { System } from "../../test/support/measuring/system.ts";
import { runWrk } from "./wrk.ts";

export async function prepare(system: System): Promise<void> {
  const { gateways } = system;
  const [first = "", last = ""] = [gateways[0], gateways.at(-1)];
  for (const request of requestsOf("batch", system.language)) await send(first, request);
  for (const index of [0, putsPerRequest, keyCount - 1]) {
    const key = keyOf(index);
    const found = await read(last, system, key);
    if (found !== valueOf(key)) throw new Error(`${system.name} does not have ${key}`);
  }
}

/** @param leastRequests the load continues until this many are answered. On a busy machine, time is not enough. */
export async function warmUp(
  resources: Resources,
  { gateways, language, token }: System,
  seconds: number,
  leastRequests = 0,
): Promise<void> {
  const wrkRun = {
    gateways,
    requests: requestsOf("mixed", language, token),
    connections: defaultConnections,
    seconds,
    turn: 0,
  };
  let answered = 0;
  do answered += (await runWrk(resources, wrkRun)).requests;
  while (answered < leastRequests);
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
async function send(gateway: string, request: string): Promise<void> {
  const [method, path] = request.split(" ");
  const body = request.slice(request.indexOf("\r\n\r\n") + 4);
  const headers = { "content-type": "application/json" };
  const response = await fetch(gateway + path, { method: method ?? "", headers, body });
  const said = await response.text();
  if (!response.ok || said.includes('"problem"')) throw new Error(`${gateway}${path}: ${response.status} ${said}`);
}
