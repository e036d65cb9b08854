/**
 * The sets of stored data that every release leaves here: how each is written by a running version, and what is read from it
 * when a later version opens it. From 0.6.0 on, a release leaves two sets: a killed directory and a backup. Add a new
 * kind of data as a part of both.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { Client } from "./client.ts";
import { isObject, listIn, memberOf, numberIn, type Json } from "./json.ts";
import type { Running, Shape } from "./opened.ts";
import type { Requests } from "./requests/all.ts";
import { readApp, writeApp } from "./stored-app.ts";
import { readRestoredJobs, readRestoredKinds, restoreBackup, takeBackup } from "./stored-backup.ts";
import { decideGroup, readGroup } from "./stored-bundles.ts";
import { readCleanUps, readExpiredKeys, writeCleanUps, writeExpiredKeys } from "./stored-clean-ups.ts";
import { deletedName, readDeleted, writeAfterDeletion, writeBeforeDeletion } from "./stored-deleted.ts";
import { readExpiring, writeExpiring } from "./stored-expiring.ts";
import { readAgents, readJobs, readTimers, writeAgents, writeJobs, writeTimers } from "./stored-jobs.ts";
import { readKept, writeKept } from "./stored-kept.ts";
import { checkedPort, readKinds, waitInQueue, writeKinds } from "./stored-kinds.ts";
import { readLateResult, writeLateResult } from "./stored-late.ts";
import {
  readChangedRegions,
  readSettings,
  readTokens,
  writeChangedRegions,
  writeSettings,
  writeTokens,
} from "./stored-operating.ts";
import { readSharedToken, writeSharedToken } from "./stored-shared.ts";
import { readUndo, writeUndo } from "./stored-undo.ts";
import { readWork, workUntilKilled } from "./stored-workers.ts";
import { includes, type Release } from "./versions.ts";

interface StoredSet {
  /** The first release that has this set. Default: all have it. */
  readonly since?: Release;
  readonly shape: Shape;
  /** The data directory is not kept, so the reader has only the notes and an empty Synod. */
  readonly opensEmpty?: true;
  /** May kill what it writes to; it is stopped afterwards in any case. @returns what the reader must know. */
  readonly write: (running: Running) => Promise<Json>;
  readonly read: (running: Running, notes: Json) => Promise<ReadonlyMap<string, Json>>;
}

const at = ({ urls }: Running, namespace: string, region = 0): Client =>
  new Client(urls[region] ?? "", `/ns/${namespace}`, false);

const within = (part: string, client: Client): readonly (readonly [string, Json])[] =>
  plain(client).map(([name, answer]) => [`${part}, ${name}`, answer]);

const withoutNamespace = ({ urls }: Running): Client => new Client(urls[0] ?? "", "", false);

const plain = (client: Client): readonly (readonly [string, Json])[] =>
  [...client.answers].map(([name, answer]) => [name, { ...answer }]);

/** More than acceptors keep (`keptSlots`), so that the beginning of the log is trimmed. */
const trimmedWrites = 1_300;

async function writeMany(client: Client, count: number): Promise<void> {
  for (let n = 1; n <= count; n += 1) await client.send(String(n), `PUT /kv/k${n % 10}`, String(n));
}

const kinds: StoredSet = {
  shape: "single",
  async write(running) {
    await writeKinds(at(running, "kinds"));
    await writeMany(at(running, "trimmed"), trimmedWrites);
    await waitInQueue(at(running, "kinds"));
    return null;
  },
  async read(running) {
    const client = at(running, "kinds");
    await readKinds(client);
    const trimmed = at(running, "trimmed");
    for (const path of ["/kv", "/kv/k3?revision=500"]) await trimmed.send(`${path} of a trimmed log`, `GET ${path}`);
    await trimmed.send("write to a trimmed log", "PUT /kv/k0", "next");
    await trimmed.settle();
    const { body } = await trimmed.send("status of a trimmed log", "GET /status");
    const isTrimmed = listIn(body, "acceptors").every((acceptor) => numberIn(acceptor, "floor") > 0);
    return new Map<string, Json>([...plain(client), ...plain(trimmed), ["the log is trimmed", { isTrimmed }]]);
  },
};

const writers = 16;
const writesBeforeTheKill = 1_000;

/** Each writer counts up its own key. It knows how far its writes were acknowledged when the process was killed. */
const killed: StoredSet = {
  shape: "single",
  async write(running) {
    const acknowledged: Record<string, number> = {};
    const client = at(running, "killed");
    await client.send("first", "PUT /kv/first", "1");
    let total = 0;
    const enough = Promise.withResolvers<undefined>();
    const write = async (writer: string): Promise<void> => {
      for (let n = 1; ; n += 1) {
        const { status } = await client.send(`${writer} ${n}`, `PUT /kv/${writer}`, String(n));
        if (status >= 300) continue;
        acknowledged[writer] = n;
        total += 1;
        if (total === writesBeforeTheKill) enough.resolve(undefined);
      }
    };
    // They end with the connection, when the process is killed.
    for (let n = 0; n < writers; n += 1) write(`writer-${n}`).catch(() => undefined);
    await enough.promise;
    await running.kill(0);
    return acknowledged;
  },
  async read(running, notes) {
    const client = at(running, "killed");
    const found: [string, Json][] = [];
    for (const [writer, value] of isObject(notes) ? Object.entries(notes) : []) {
      const { body } = await client.send(writer, `GET /kv/${writer}`);
      // The write that was in flight may have been applied.
      const isThere = Number(body) === value || Number(body) === Number(value) + 1;
      found.push([writer, { isThere }]);
    }
    const written = await client.send("write", "PUT /kv/first", "2");
    const read = await client.send("read", "GET /kv/first");
    return new Map<string, Json>([...found, ["write", { status: written.status }], ["read", { body: read.body }]]);
  },
};

const writesAfterTheKill = 100;

/** One process for each region. One of them was dead while the others went on. */
const cluster: StoredSet = {
  shape: "cluster",
  async write(running) {
    const client = at(running, "cluster");
    await client.send("before", "PUT /kv/before", "1");
    await client.send("decide", "PUT /decisions/colour", "blue");
    await client.settle();
    await running.kill(2);
    await writeMany(client, writesAfterTheKill);
    for (const region of [0, 1]) await running.kill(region);
    return null;
  },
  async read(running) {
    const found: (readonly [string, Json])[] = [];
    for (const [region] of running.urls.entries()) {
      const client = at(running, "cluster", region);
      // A replica that cannot answer yet says so.
      await client.until("GET /kv/k0", (value) => value === String(writesAfterTheKill));
      for (const path of ["/kv", "/decisions/colour"]) await client.send(`${path} in region ${region}`, `GET ${path}`);
      found.push(...plain(client));
    }
    const late = at(running, "cluster", 2);
    await late.send("write in the region that was dead", "PUT /kv/before", "2");
    await late.settle();
    return new Map<string, Json>([...found, ...plain(late)]);
  },
};

const jobs: StoredSet = {
  since: "0.2.0",
  shape: "single",
  async write(running) {
    await writeAgents(at(running, "agents"));
    await writeJobs(at(running, "jobs"));
    await writeTimers(at(running, "timers"));
    await running.kill(0);
    return null;
  },
  async read(running) {
    const [client, agents] = [at(running, "jobs"), at(running, "agents")];
    const [timers] = await Promise.all([readTimers(at(running, "timers")), readJobs(client), readAgents(agents)]);
    return new Map<string, Json>([...plain(client), ...plain(agents), ...timers]);
  },
};

const killedWorkers: StoredSet = {
  since: "0.2.0",
  shape: "single",
  write: async (running) =>
    workUntilKilled(at(running, "workers"), async () => {
      await bundlesOf("waiting").write(running);
      await running.kill(0);
    }),
  read: async (running, notes) => readWork(at(running, "workers"), notes),
};

const operated: StoredSet = {
  since: "0.3.0",
  shape: "single",
  async write(running) {
    await writeChangedRegions(at(running, "changed"));
    await writeSettings(at(running, "settings"));
    return writeTokens(withoutNamespace(running));
  },
  async read(running, secrets) {
    const [tokens, changed, settings] = [withoutNamespace(running), at(running, "changed"), at(running, "settings")];
    await readTokens(tokens, secrets);
    await readChangedRegions(changed);
    await readSettings(settings);
    return new Map<string, Json>([...within("tokens", tokens), ...plain(changed), ...plain(settings)]);
  },
};

/** Its reader asks only for what a restore brings back. */
const restorable: StoredSet = {
  since: "0.3.0",
  shape: "single",
  async write(running) {
    await writeJobs(at(running, "jobs"));
    await writeKinds(at(running, "kinds"));
    await writeSettings(at(running, "settings"));
    return writeTokens(withoutNamespace(running));
  },
  async read(running, secrets) {
    const found: (readonly [string, Json])[] = [];
    const readers = { kinds: readRestoredKinds, jobs: readRestoredJobs, settings: readSettings };
    for (const [namespace, read] of Object.entries(readers)) {
      const client = at(running, namespace);
      await read(client);
      found.push(...within(namespace, client));
    }
    const tokens = withoutNamespace(running);
    await readTokens(tokens, secrets);
    return new Map<string, Json>([...found, ...within("tokens", tokens)]);
  },
};

const app: StoredSet = {
  since: "0.4.0",
  shape: "app",
  write: async (running) => writeApp(at(running, "default"), await running.connect("default")),
  async read(running, notes) {
    const client = at(running, "default");
    await readApp(client, await running.connect("default"), notes);
    return new Map(plain(client));
  },
};

const expiring: StoredSet = {
  since: "0.5.0",
  shape: "plans",
  write: async (running) => writeExpiring(at(running, "default"), await running.connect("default")),
  async read(running, notes) {
    const client = at(running, "default");
    await readExpiring(client, await running.connect("default"), notes);
    return new Map(plain(client));
  },
};

const kept: StoredSet = {
  shape: "single",
  write: async (running) => writeKept(at(running, "kept")),
  async read(running, notes) {
    const client = at(running, "kept");
    await readKept(client, notes);
    return new Map(plain(client));
  },
};

const lateResult: StoredSet = {
  shape: "single",
  write: async (running) => writeLateResult(at(running, "late")),
  async read(running, notes) {
    const client = at(running, "late");
    await readLateResult(client, notes);
    return new Map(plain(client));
  },
};

const undo: StoredSet = {
  shape: "single",
  write: async (running) => writeUndo(at(running, "undo")),
  async read(running, notes) {
    const client = at(running, "undo");
    await readUndo(client, notes);
    return new Map(plain(client));
  },
};

const cleanUps: StoredSet = {
  shape: "single",
  write: async (running) => writeCleanUps(at(running, "clean-ups")),
  async read(running, notes) {
    const client = at(running, "clean-ups");
    await readCleanUps(client, notes);
    return new Map(plain(client));
  },
};

const expiredKeys: StoredSet = {
  shape: "single",
  async write(running) {
    await writeExpiredKeys(at(running, "expired"));
    return null;
  },
  async read(running) {
    const client = at(running, "expired");
    await readExpiredKeys(client);
    return new Map(plain(client));
  },
};

const bundlesOf = (group: string): StoredSet => ({
  shape: "single",
  async write(running) {
    await decideGroup(at(running, "bundles"), group, "first");
    return null;
  },
  async read(running) {
    const client = at(running, "bundles");
    await readGroup(client, group);
    return new Map(plain(client));
  },
});

/** The kill follows these votes within 100 ms, so their rows still wait (D6). `killedWorkers` writes them. */
const waitingRows: StoredSet = { ...bundlesOf("waiting"), write: async () => null };

const sharedToken: StoredSet = {
  shape: "single",
  write: async (running) => writeSharedToken(withoutNamespace(running)),
  async read(running, notes) {
    const client = withoutNamespace(running);
    await readSharedToken(client, notes);
    return new Map(plain(client));
  },
};

/** Its notes are the files of a backup from before the deletion. */
const deleted = (...readers: readonly Requests[]): StoredSet => ({
  shape: "single",
  async write(running) {
    await writeBeforeDeletion(withoutNamespace(running));
    const files = await takeBackup(running, ["--namespace", deletedName, "--no-tokens"]);
    await running.synod("namespace", "delete", deletedName, "--yes");
    return files;
  },
  async read(running) {
    const client = withoutNamespace(running);
    for (const read of readers) await read(client);
    return new Map(plain(client));
  },
});

/** @param member the name under which the backup's notes have those of `set`. */
const backupOf = (set: StoredSet, member: string): StoredSet => ({
  ...set,
  opensEmpty: true,
  write: async (running) => ({ [member]: await set.write(running), files: await takeBackup(running) }),
  async read(running, notes) {
    // The backup of a deleted namespace stays in the directory, and the restore must skip it.
    await restoreBackup(running, [...listIn(memberOf(notes, member), "deleted"), ...listIn(notes, "files")]);
    return set.read(running, memberOf(notes, member));
  },
});

/**
 * Writes several sets into one Synod. Only the last part may kill it. The parts are read in reverse order, because the
 * latest data expires first. A part that the release has not written is left out.
 */
const joined = (parts: Readonly<Record<string, StoredSet>>): StoredSet => ({
  shape: "plans",
  async write(running) {
    const notes: Record<string, Json> = {};
    for (const [name, part] of Object.entries(parts)) notes[name] = await part.write(running);
    return notes;
  },
  async read(running, notes) {
    const found = new Map<string, Json>();
    const written = Object.entries(parts).filter(([name]) => isObject(notes) && name in notes);
    for (const [name, part] of written.toReversed()) {
      const answers = await part.read(running, memberOf(notes, name));
      for (const [request, answer] of answers) found.set(`${name}, ${request}`, answer);
    }
    return found;
  },
});

const withoutKill = (set: StoredSet): StoredSet => ({
  ...set,
  write: async (running) => set.write({ ...running, kill: async () => undefined }),
});

/** The sets of the releases up to 0.5.0. */
const separateSets = {
  kinds,
  killed,
  cluster,
  jobs,
  "killed-workers": killedWorkers,
  operated,
  backup: backupOf(restorable, "secrets"),
  app,
  "app-backup": backupOf(app, "app"),
  "app-expiring": expiring,
  "app-expiring-backup": backupOf(expiring, "app"),
} as const;

const joinedSets = {
  "all-killed": joined({
    deleted: deleted(readDeleted, writeAfterDeletion),
    operated,
    sharedToken,
    app,
    kept,
    lateResult,
    undo,
    cleanUps,
    expiredKeys,
    bundles: bundlesOf("written"),
    waitingRows,
    jobs: withoutKill(jobs),
    kinds,
    expiring,
    workers: killedWorkers,
  }),
  "all-backup": backupOf(
    joined({
      deleted: deleted(readDeleted),
      restorable,
      sharedToken,
      app,
      kept,
      lateResult,
      undo,
      cleanUps,
      bundles: bundlesOf("written"),
      expiring,
    }),
    "parts",
  ),
} as const;

const sets = { ...separateSets, ...joinedSets } satisfies Readonly<Record<string, StoredSet>>;

export type SetName = keyof typeof sets;

export const setOf = (name: SetName): StoredSet => sets[name];

export function setsOf(version: Release): readonly SetName[] {
  const names = Object.keys(includes(version, "0.6.0") ? joinedSets : separateSets) as readonly SetName[];
  return names.filter((name) => includes(version, setOf(name).since ?? version));
}

/** @returns what is read, by `set: request`. */
export async function readSet(name: SetName, running: Running, notes: Json): Promise<ReadonlyMap<string, Json>> {
  const answers = await sets[name].read(running, notes);
  return new Map([...answers].map(([request, answer]) => [`${name}: ${request}`, answer]));
}

/** Answers the recorded health check. Waits for its port, because another run of the same test may have it. */
export async function serveChecked(): Promise<() => Promise<void>> {
  for (;;) {
    const server = createServer((_, response) => void response.end("fine")).listen(checkedPort, "127.0.0.1");
    const listens = await once(server, "listening").then(
      () => true,
      () => false,
    );
    if (listens) {
      return async () => {
        server.closeAllConnections();
        server.close();
        await once(server, "close");
      };
    }
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}
