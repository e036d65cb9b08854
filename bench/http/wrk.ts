/**
 * The load generator: one wrk process with connections to all gateways. Requests are built in advance, so the generator
 * costs the same for every system. Closed loop: a connection sends its next request after the answer.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { freshName, randomName } from "./loads.ts";

const timeLimitSeconds = 10;

export interface Answered {
  readonly operations: number;
  readonly perSecond: number;
  readonly p50Ms: number;
}

export interface Turn {
  readonly connections: number;
  readonly seconds: number;
  /** Selects the gateway if there is only one connection, modulo the number of gateways. */
  readonly round: number;
}

/**
 * Fails unless all requests succeed, because fast errors would inflate the throughput.
 * @param status the status of every response, if it is one that wrk counts as an error.
 */
export async function runWrk(
  resources: Resources,
  gateways: readonly string[],
  requests: readonly string[],
  { connections, seconds, round }: Turn,
  status?: number,
): Promise<Answered> {
  const threads = connections % gateways.length === 0 ? gateways.length : 1;
  if (threads === 1 && connections > 1 && gateways.length > 1) {
    throw new Error(`${connections} connections cannot be spread over ${gateways.length} gateways`);
  }
  const ports = gateways.map((_, index) => new URL(gateways[(index + round) % gateways.length] ?? "").port);
  const script = join(resources.directory, `load-${ports.join("-")}.lua`);
  writeFileSync(script, lua(ports, requests, status));
  const args = [`-t${threads}`, `-c${connections}`, `-d${seconds}s`, `--timeout=${timeLimitSeconds}s`, "-s", script];
  const child = resources.spawn("wrk", [...args, gateways[0] ?? ""], ["ignore", "pipe", "pipe"], "SIGKILL");
  let text = "";
  for (const stream of [child.stdout, child.stderr]) stream?.on("data", (bytes: Buffer) => (text += bytes.toString()));
  await once(child, "close");
  const found = /^RESULT (.*)$/m.exec(text)?.[1];
  if (found === undefined) throw new Error(`wrk said nothing of use: ${text}`);
  const [operations = 0, us = 0, p50 = 0, errors = 0] = found.split(" ").map(Number);
  if (errors !== 0 || operations === 0) throw new Error(`${errors} errors in ${operations} requests: ${text}`);
  return { operations, perSecond: (operations * 1e6) / us, p50Ms: p50 / 1e3 };
}

/** JSON's escapes of ASCII are Lua's too. */
const lua = (ports: readonly string[], requests: readonly string[], status?: number): string => `local ports = { ${ports
  .map((port) => JSON.stringify(port))
  .join(", ")} }
local started = 0
local threads = {}
function setup(thread)
  table.insert(threads, thread)
  thread.addr = wrk.lookup("127.0.0.1", ports[started % #ports + 1])[1]
  thread:set("offset", started * 333)
  thread:set("prefix", "${randomBytes(4).toString("hex")}" .. started)
  started = started + 1
end
local requests = {
${requests.map((request) => JSON.stringify(request)).join(",\n")}
}
local size = #requests
local last = 0
local needsNames = requests[1]:find("${freshName}") ~= nil
local needsRandomNames = requests[1]:find("${randomName}") ~= nil
local names = 0
function init(args)
  last = offset % size
end
function request()
  last = last % size + 1
  if not (needsNames or needsRandomNames) then return requests[last] end
  names = names + 1
  if needsRandomNames then
    -- An odd factor gives each number below 2^28 once.
    return (requests[last]:gsub("${randomName}", string.format("%07x%s", names * 165902235 % 2^28, prefix)))
  end
  return (requests[last]:gsub("${freshName}", string.format("%s%07x", prefix, names)))
end
local expected = ${status ?? "nil"}
unexpected = 0
if expected then
  function response(status)
    if status ~= expected then unexpected = unexpected + 1 end
  end
end
function done(summary, latency)
  local errors = summary.errors
  if expected then
    errors.status = 0
    for _, thread in ipairs(threads) do errors.status = errors.status + thread:get("unexpected") end
  end
  print(string.format("RESULT %d %d %d %d", summary.requests, summary.duration, latency:percentile(50),
    errors.connect + errors.read + errors.write + errors.status + errors.timeout))
end
`;
