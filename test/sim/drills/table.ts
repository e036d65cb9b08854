/** The drills: each crosses a kind of call with a load and a fault. */
import { busyServer, lostRequests, outage, slowLine, slowServer } from "./faults.ts";
import type { Call, Drill } from "./run.ts";
import type { App, Instance } from "./servers.ts";

const steady = (perSecond: number, seconds: number, fromSecond = 0): readonly number[] =>
  Array.from({ length: perSecond * seconds }, (_, at) => 1000 * (fromSecond + at / perSecond));
const burst = (calls: number, atSecond = 0): readonly number[] => Array.from({ length: calls }, () => 1000 * atSecond);

const propose: Call = async ({ synod }, at) => synod.decide(`seat-${at}`, "v");
const readUndecided: Call = async ({ synod }, at) => synod.decision(`seat-${at}`);
const get: Call = async ({ synod }) => synod.get("k");
const put =
  (bytes: number): Call =>
  async ({ synod }) =>
    synod.put("k", "x".repeat(bytes));
const lock: Call = async ({ synod }, at) => (await synod.lock(`l${at}`)).release();

const unshared = { share: false };
const patient = { share: false, timeout: 60 };

const post = { method: "POST" };
const routes = ["/users/ann", "/cart", "/orders/7/items", "/search", "/users/bob/mail"];
const readRoutes: Call = async ({ service }, at) => service.fetch(routes[at % routes.length] ?? "");
const writeRoutes: Call = async ({ service }, at) => service.fetch(routes[at % routes.length] ?? "", post);
const readOrders: Call = async ({ service }, at) => service.fetch(`/orders/${at % 50}`);
const mostlyWrite: Call = async ({ service }, at) =>
  at % 10 === 0 ? service.fetch("/prices") : service.fetch("/orders", post);
const mostlyRead: Call = async ({ service }, at) =>
  at % 10 === 0 ? service.fetch("/report", post) : service.fetch("/prices");

const healthy: App = () => 200;
const oneOfTwo = (sick: App): readonly Instance[] => [healthy, sick].map((app) => ({ region: "near", app }));
const everywhere = (app: App): readonly Instance[] =>
  (["near", "near", "far"] as const).map((region) => ({ region, app }));
const sickRoute = (route: string, result: ReturnType<App>): readonly Instance[] =>
  everywhere((_, path) => (path === route ? result : 200));
const minute = steady(20, 60);

export const drills = {
  "steady proposals, no majority for 8 s": { call: propose, load: steady(30, 15), fault: outage("refuse", 8) },
  "steady proposals, one request in 20 lost": { call: propose, load: steady(30, 20), fault: lostRequests(20) },
  "steady proposals, a slow server": { call: propose, load: steady(15, 30), fault: slowServer },
  "a burst of proposals, an outage of 5 s": { call: propose, load: burst(3000), fault: outage("silent", 5) },
  "a burst of reads of undecided ids, after an outage and only 404s": {
    call: readUndecided,
    before: steady(15, 50),
    load: burst(500, 50),
    fault: outage("silent", 20),
  },

  "steady reads, after an outage of 5 s": {
    call: get,
    before: steady(60, 5),
    load: steady(60, 8, 5),
    fault: outage("silent", 5),
  },
  "steady reads, a slow server": { call: get, before: [0, 5300], load: steady(15, 40, 11), fault: slowServer },
  "steady puts, broken connections for 8 s": { call: put(10), load: steady(30, 15), fault: outage("reset", 8) },
  "steady puts, a slow line": { call: put(900), load: steady(35, 30), fault: slowLine(256) },
  "steady puts with a short timeout, a slow line": {
    call: put(900),
    load: steady(35, 30),
    options: { timeout: 8 },
    fault: slowLine(256),
  },
  "steady large puts, a slow server": { call: put(16_000), load: steady(10, 30), fault: slowServer },
  "steady large puts, one request in 5 lost": { call: put(16_000), load: steady(20, 20), fault: lostRequests(5) },
  "steady puts, an outage and then a slow server": {
    call: put(10),
    load: steady(15, 40),
    fault: outage("silent", 8, 3000),
  },
  "a burst of shared puts, a slow line": {
    call: put(60_000),
    load: burst(100),
    options: { timeout: 120 },
    fault: slowLine(1000),
  },
  "a burst of large puts that needs most of its timeout, a slow line": {
    call: put(50_000),
    load: burst(90),
    options: { timeout: 55 },
    fault: slowLine(1000),
  },
  "a burst of large puts whose first window needs over half of the timeout, a slow line": {
    call: put(50_000),
    load: burst(48),
    options: { timeout: 30 },
    fault: slowLine(750),
  },
  "large puts with a long timeout, an outage of 5 s": {
    call: put(50_000),
    load: steady(2, 10),
    options: { timeout: 55 },
    fault: outage("silent", 5),
  },
  "a large put with a timeout of an hour, its request and its retry lost": {
    call: put(50_000),
    load: burst(1),
    options: { timeout: 3600 },
    fault: outage("silent", 10),
  },
  "a burst of reads, one request in 20 lost": {
    call: get,
    load: burst(1000),
    options: unshared,
    fault: lostRequests(20),
  },
  "a burst of reads, a busy server": { call: get, load: burst(500), options: patient, fault: busyServer(30) },
  "a small burst of reads, a busy server": { call: get, load: burst(130), options: unshared, fault: busyServer(20) },
  "a burst of small puts, a slow line": { call: put(900), load: burst(500), options: patient, fault: slowLine(256) },
  "a burst of larger puts, a slow line": { call: put(4096), load: burst(500), options: patient, fault: slowLine(1000) },

  "steady locks, an outage of 5 s": { call: lock, load: steady(20, 15), fault: outage("silent", 5) },
  "steady locks, a slow server": { call: lock, load: steady(10, 30), fault: slowServer },
  "a burst of locks, one request in 20 lost": { call: lock, load: burst(600), fault: lostRequests(20) },

  "one instance hangs on writes": {
    call: mostlyWrite,
    load: minute,
    instances: oneOfTwo((method) => (method === "POST" ? "hangs" : 200)),
  },
  "one instance hangs": { call: writeRoutes, load: minute, instances: oneOfTwo(() => "hangs") },
  "one instance gives only 502": { call: readRoutes, load: minute, instances: oneOfTwo(() => 502) },
  "a burst of calls, one instance refuses": {
    call: writeRoutes,
    load: burst(500),
    instances: oneOfTwo(() => "refuses"),
  },
  "one order in 50 gives 503 everywhere": { call: readOrders, load: minute, instances: sickRoute("/orders/13", 503) },
  "one route gives 503 everywhere": { call: mostlyRead, load: minute, instances: sickRoute("/report", 503) },
  "one route hangs everywhere": { call: mostlyRead, load: minute, instances: sickRoute("/report", "hangs") },
  "steady calls, one lookup in 3 lost": {
    call: readRoutes,
    load: minute,
    instances: everywhere(healthy),
    fault: lostRequests(3),
  },
} satisfies Readonly<Record<string, Drill>>;
