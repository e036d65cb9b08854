/** Traffic without faults. `steady` has writes and reads in several regions, and `busy` many requests at one gateway. */
import { three } from "../../../test/sim/gray/deployment.ts";
import { calls, readyInstance, type Call } from "../../../test/sim/gray/quiet-app.ts";
import type { Scenarios } from "./scenario.ts";
import {
  busyWriters,
  proposals,
  readers,
  requests,
  underTraffic,
  writers,
  writersAndReaders,
  type Site,
} from "./site.ts";

/** Dense traffic needs little time. */
const brief = { warmUpMs: 700, measuredMs: 1_200 };

const twoNear = ["weur", "eeur", "enam"];

const storeService = async (site: Site): Promise<unknown> => site.send("wnam", "PUT /services/web/a", readyInstance);
const storeDecision = async (site: Site): Promise<unknown> => site.send("wnam", "PUT /decisions/d", {});

const get = (path: string): Call => ({ method: "GET", path });
const localRead = get("/kv/k?consistency=local");
const loneGet: Call = {
  method: "POST",
  path: "/batch",
  headers: { "content-type": "application/json" },
  body: JSON.stringify({ operations: [{ get: { key: "k" } }] }),
};

export const healthyScenarios: Scenarios = {
  // The leadership has time to move to that region.
  "steady, one far region writes": underTraffic({
    traffic: [writers(["weur"], 150)],
    warmUpMs: 28_000,
    measuredMs: 3_000,
  }),
  "steady, all regions write and read": underTraffic({ traffic: writersAndReaders(three, 100), measuredMs: 3_000 }),
  "steady, three near regions write and read": underTraffic({
    layout: "near",
    traffic: writersAndReaders(three, 50),
    warmUpMs: 1_000,
    measuredMs: 2_000,
  }),
  "steady, two near regions and a far one write and read": underTraffic({
    layout: twoNear,
    leader: "weur",
    traffic: writersAndReaders(twoNear, 50),
    warmUpMs: 1_000,
    measuredMs: 2_000,
  }),
  "steady, one machine with quick commits": underTraffic({
    layout: "near",
    commitMs: 2,
    traffic: [busyWriters(["wnam"], 4), readers(three, 30)],
    warmUpMs: 300,
    measuredMs: 1_200,
  }),
  "steady, only reads": underTraffic({ traffic: [readers(three, 200)], measuredMs: 3_000 }),
  "steady, 16 writers in each region": underTraffic({
    traffic: [busyWriters(three, 16)],
    warmUpMs: 1_000,
    measuredMs: 2_000,
  }),
  "steady, 16 writers beside the leader": underTraffic({ ...brief, traffic: [busyWriters(["wnam"], 16)] }),
  "steady, 16 writers among near regions": underTraffic({
    ...brief,
    layout: "near",
    traffic: [busyWriters(["enam"], 16)],
  }),

  "busy, a hot local key": underTraffic({ ...brief, traffic: [requests("weur", 5, () => localRead)] }),
  "busy, a local key 20 times a second": underTraffic({
    traffic: [requests("weur", 50, () => localRead)],
    warmUpMs: 300,
    measuredMs: 3_000,
  }),
  "busy, local lookups with a max-age": underTraffic({
    prepare: storeService,
    traffic: [requests("weur", 20, () => get("/services/web?consistency=local&max-age=500"))],
    warmUpMs: 500,
    measuredMs: 3_000,
  }),
  "busy, the library's lone gets": underTraffic({ ...brief, traffic: [requests("weur", 5, () => loneGet)] }),
  "busy, equal lookups": underTraffic({
    ...brief,
    prepare: storeService,
    traffic: [requests("weur", 5, () => calls.lookup)],
  }),
  "busy, different lookups": underTraffic({
    ...brief,
    prepare: storeService,
    traffic: [requests("weur", 5, (count) => get(`/services/s${count % 20}`))],
  }),
  "busy, proposals": underTraffic({ ...brief, traffic: [proposals("weur", 5)] }),
  "busy, reads of open decisions": underTraffic({
    ...brief,
    traffic: [requests("weur", 5, (count) => get(`/decisions/d${count % 20}`))],
  }),
  "busy, reads of a decided id": underTraffic({
    ...brief,
    prepare: storeDecision,
    traffic: [requests("weur", 10, () => get("/decisions/d"))],
  }),
};
