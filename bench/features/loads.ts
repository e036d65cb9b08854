/** What `npm run bench -- features` times: each feature through the library, plain HTTP and the command. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import type { Synod } from "../../src/client/index.ts";
import { pause } from "../../test/support/processes/gateway.ts";
import { timed, times } from "../run.ts";

/** The clients of one namespace that only this measurement uses. */
export interface Clients {
  readonly synod: Synod;
  /** @returns the response's text. @throws {Error} unless it is a success. */
  readonly http: (line: string, body?: object) => Promise<string>;
  /** @returns the standard output. @throws {Error} unless the exit code is 0. */
  readonly command: (args: readonly string[]) => Promise<string>;
  /** The address of the namespace. */
  readonly url: string;
  readonly directory: string;
}

export const ways = ["library", "http", "command"] as const;

/** Prepares its data. @returns the ms of the measured part. */
type Measure = (clients: Clients, size: number) => Promise<number>;

export interface Feature extends Partial<Record<(typeof ways)[number], Measure>> {
  readonly title: string;
  /** The usual size. */
  readonly size: number;
}

const all = async <One>(count: number, call: (at: number) => Promise<One>): Promise<One[]> =>
  Promise.all(times(count, call));

function expectCount(found: number, wanted: number): void {
  if (found !== wanted) throw new Error(`${found} results instead of ${wanted}`);
}

const countOf = (text: string, part: string): number => text.split(part).length - 1;

/** Queues the waiters behind a holder. @returns the time from the release until all have had the lock, for each. */
async function handOver({ synod, http }: Clients, waiters: number, take: () => Promise<unknown>): Promise<number> {
  const held = await synod.lock("l");
  const taken = all(waiters, take);
  while (countOf(await http("GET /locks/l"), '"token"') <= waiters) await Promise.race([taken, pause(50)]);
  return (await timed(async () => Promise.all([held.release(), taken]))) / waiters;
}

/** Measures `read` after `write` has stored `size` things. It must return their number. */
const reading =
  (write: (synod: Synod, size: number) => Promise<unknown>, read: (clients: Clients) => Promise<number>): Measure =>
  async (clients, size) => {
    await write(clients.synod, size);
    return timed(async () => expectCount(await read(clients), size));
  };

const decideAll = async (synod: Synod, size: number): Promise<unknown> =>
  all(size, async () => synod.decide(`d-${randomUUID()}`, "chosen"));
const putAll = async (synod: Synod, size: number): Promise<unknown> =>
  all(size, async () => synod.put(`k/${randomUUID()}`, "v", { ttl: 3_600 }));
const rewrite = async (synod: Synod, size: number): Promise<unknown> => all(size, async () => synod.put("k", "v"));

/** Follows the cursors of a list. @returns how often its pages contain `part`. */
async function countPages({ http }: Clients, path: string, part: string): Promise<number> {
  let [count, cursor] = [0, "" as string | null];
  while (cursor !== null) {
    const text = await http(`GET ${path}${cursor === "" ? "" : `&cursor=${cursor}`}`);
    count += countOf(text, part);
    ({ cursor } = JSON.parse(text) as { readonly cursor: string | null });
  }
  return count;
}

/** Measures from the instant at which the keys expire until `list` has shown that they are gone. */
const afterExpiry =
  (list: (clients: Clients) => Promise<number>): Measure =>
  async (clients, size) => {
    const expires = Date.now() + 1_000 + size / 2;
    await all(size, async () => clients.synod.put(`k/${randomUUID()}`, "v", { expires }));
    await pause(expires + 5 - Date.now());
    return timed(async () => expectCount(await list(clients), 0));
  };

/** Starts a run whose step has `size` parts. Measures from its cancel until a clean-up has run for each part. */
const cleaningUp =
  (cancel: (clients: Clients, id: string) => Promise<unknown>): Measure =>
  async (clients, size) => {
    const { synod } = clients;
    const each = "input";
    await synod.workflow("w").put({ book: { queue: "book", each }, undo: { queue: "undo", each, onFailure: true } });
    const run = await synod.workflow("w").start(times(size, (at) => at));
    let undone = 0;
    synod.work("undo", { concurrency: 100, sigterm: false }, () => void (undone += 1));
    const ms = await timed(async () => Promise.all([cancel(clients, run.id), run.ended()]));
    expectCount(undone, size);
    return ms;
  };

/** Registers `size` instances of one service. Measures `patch`, which gets their paths. */
const patching =
  (patch: (clients: Clients, paths: readonly string[]) => Promise<unknown>): Measure =>
  async (clients, size) => {
    const paths = times(size, (at) => `/services/web/i-${at}`);
    for (const path of paths) await clients.http(`PUT ${path}`, { address: "127.0.0.1", port: 1, ttl: 3_600 });
    return timed(async () => patch(clients, paths));
  };

export const features: Readonly<Record<string, Feature>> = {
  handover: {
    title: "a lock passes on, for each of N waiters",
    size: 3,
    library: async (clients, size) =>
      handOver(clients, size, async () => (await clients.synod.lock("l", { wait: 60 })).release()),
    http: async (clients, size) =>
      handOver(clients, size, async () => {
        const { token } = JSON.parse(await clients.http("POST /locks/l", { ttl: 15, wait: 60 })) as { token: number };
        await clients.http(`DELETE /locks/l/${token}`);
      }),
    command: async (clients, size) =>
      handOver(clients, size, async () => clients.command(["lock", "l", "--wait", "60", "--", "true"])),
  },
  decide: {
    title: "N decisions",
    size: 1_000,
    library: async ({ synod }, size) => timed(async () => decideAll(synod, size)),
    async http({ http }, size) {
      const proposals = (): object[] => times(100, () => ({ id: randomUUID(), value: "chosen" }));
      return timed(async () => {
        for (let sent = 0; sent < size; sent += 1_000)
          await all(10, async () => http("POST /decisions", { proposals: proposals() }));
      });
    },
  },
  decisions: {
    title: "a list of N decisions",
    size: 1_000,
    library: reading(decideAll, async ({ synod }) => (await Array.fromAsync(synod.decisions({ prefix: "d-" }))).length),
    http: reading(decideAll, async (clients) => countPages(clients, "/decisions?limit=1000", '"chosen"')),
    command: reading(decideAll, async ({ command }) => countOf(await command(["decisions"]), "chosen")),
  },
  list: {
    title: "a list of N keys with a ttl",
    size: 1_000,
    library: reading(putAll, async ({ synod }) => (await synod.list("k/")).entries.length),
    http: reading(putAll, async (clients) => countPages(clients, "/kv?prefix=k/&limit=1000", '"k/')),
    command: reading(putAll, async ({ command }) => countOf(await command(["kv", "list", "k/"]), "k/")),
  },
  expiry: {
    title: "a list when N keys expire",
    size: 1_000,
    library: afterExpiry(async ({ synod }) => (await synod.list("k/")).entries.length),
    http: afterExpiry(async (clients) => countPages(clients, "/kv?prefix=k/", '"k/')),
    command: afterExpiry(async ({ command }) => countOf(await command(["kv", "list", "k/"]), "k/")),
  },
  mirror: {
    title: "a mirror of N keys starts",
    size: 1_000,
    library: reading(putAll, async ({ synod }) => (await synod.mirror("k/")).size),
  },
  history: {
    title: "N changes of a key, with their times",
    size: 100,
    library: reading(rewrite, async ({ synod }) => (await Array.fromAsync(synod.history({ key: "k" }))).length),
    async http({ synod, url }, size) {
      await rewrite(synod, size);
      return timed(async () => {
        const { body } = await fetch(`${url}/watch?key=k&revision=1&times=true`);
        let text = "";
        for await (const part of body?.pipeThrough(new TextDecoderStream()) ?? []) {
          text += part;
          if (text.includes(`"version":${size},`) || text.includes(`"version":${size}}`)) break;
        }
        expectCount(countOf(text, '"put"'), size);
      });
    },
    command: reading(rewrite, async ({ command }) => countOf(await command(["kv", "history", "k", "--times"]), "\n")),
  },
  once: {
    title: "`once` for N different keys",
    size: 100,
    library: async ({ synod }, size) =>
      timed(async () => all(size, async (at) => synod.once(`k/${at}`, { ttl: 60 }, async () => at))),
  },
  "clean-up": {
    title: "a cancelled run cleans up N parts",
    size: 100,
    library: cleaningUp(async ({ synod }, id) => synod.run(id).cancel({ cleanUp: true })),
    http: cleaningUp(async ({ http }, id) => http(`DELETE /runs/${id}?clean-up=true`)),
    command: cleaningUp(async ({ command }, id) => command(["run", "cancel", id, "--clean-up"])),
  },
  patch: {
    title: "N instances change a field each. The command changes one",
    size: 30,
    async library({ synod }, size) {
      const options = { address: "127.0.0.1", port: 1 };
      const registrations = await all(size, async (at) => synod.register("web", { ...options, instance: `i-${at}` }));
      return timed(async () => Promise.all(registrations.map(async (one) => one.update({ setMeta: { load: "1" } }))));
    },
    http: patching(async ({ http }, paths) =>
      Promise.all(paths.map(async (path) => http(`PATCH ${path}`, { meta: { load: "1" } }))),
    ),
    command: patching(async ({ command }) => command(["instance", "set", "web", "i-0", "--weight", "5"])),
  },
  services: {
    title: "the counts of a service with N instances",
    size: 30,
    http: patching(async ({ http }) => http("GET /services?counts=true&withoutMaintenance=true")),
    command: patching(async ({ command }) => command(["services"])),
  },
  export: {
    title: "an export of N keys, and its import",
    size: 1_000,
    async command({ synod, command, directory }, size) {
      await putAll(synod, size);
      const file = join(directory, "keys.jsonl");
      return timed(async () => {
        await command(["export", "k/", "--output", file]);
        await command(["import", file, "--namespace", `n-${randomUUID()}`]);
      });
    },
  },
  status: {
    title: "the status beside N decisions",
    size: 1_000,
    library: async ({ synod }, size) => decideAll(synod, size).then(async () => timed(async () => synod.status())),
    http: async ({ synod, http }, size) =>
      decideAll(synod, size).then(async () => timed(async () => http("GET /status"))),
    command: async ({ synod, command }, size) =>
      decideAll(synod, size).then(async () => timed(async () => command(["status"]))),
  },
  backup: {
    title: "a backup of N keys and N decisions",
    size: 1_000,
    async command({ synod, command, directory }, size) {
      await Promise.all([putAll(synod, size), decideAll(synod, size)]);
      return timed(async () => command(["backup", directory, "--no-tokens"]));
    },
  },
  restore: {
    title: "a restore of N keys and N decisions",
    size: 1_000,
    async command({ synod, command, directory }, size) {
      await Promise.all([putAll(synod, size), decideAll(synod, size)]);
      await command(["backup", directory, "--no-tokens"]);
      return timed(async () => command(["restore", directory, "--namespace", `n-${randomUUID()}`, "--no-tokens"]));
    },
  },
};
