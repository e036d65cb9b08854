/**
 * Finds out whether a namespace works, and which of its replicas have survived. Changes nothing. Each region has a
 * replica, which holds the data, and an acceptor, which stores the region's Paxos votes.
 */
import { SynodError } from "../../../client/index.ts";
import type { BackupPageJson, StatusJson } from "../../../client/json-types.ts";
import { CommandError } from "../../../program/errors.ts";
import { showProgress } from "../../progress.ts";
import type { BackupSession } from "../session.ts";
import type { PresentState } from "./history.ts";

export interface NamespaceCondition {
  /**
   * - `working`: the namespace has answered a linearizable read.
   * - `unused`: no acceptor knows the namespace, because all regions are empty or the deployment is new.
   * - `lost`: the namespace has no majority, although all regions answer.
   * - `closed`: an earlier recovery has given the namespace new acceptors, and it waits for a restore.
   * - `silent`: the namespace has no majority, and regions that do not answer may have newer data.
   */
  readonly type: "working" | "unused" | "lost" | "closed" | "silent";
  /** The revision of the most advanced replica, and its position in the log. */
  readonly revision: number;
  readonly slot: number;
  /** Only if the namespace works. */
  readonly present?: PresentState;
  /** The regions that have data which a recovery would delete. */
  readonly survivors: readonly string[];
  readonly lost: readonly string[];
  readonly silent: readonly string[];
}

/**
 * Finds the namespace's condition. Tries again if a region does not answer, because a busy region, as after a large
 * restore, misses the 1.5 s timeout of `/status`.
 * @param looks how many times in a row the result must be `silent` before it is returned.
 */
export async function examine(session: BackupSession, namespace: string, looks = 3): Promise<NamespaceCondition> {
  const condition = await look(session, namespace);
  return condition.type === "silent" && looks > 1 ? examine(session, namespace, looks - 1) : condition;
}

async function look(session: BackupSession, namespace: string): Promise<NamespaceCondition> {
  showProgress(`examining ${namespace}`);
  const status = await session.send<StatusJson>(namespace, { method: "GET", path: "/status" });
  const { set, acceptors, replicas } = status;
  // F17: with a wrong list of regions, a namespace can look empty or lost.
  const wrongList = status.warningDetails.find(({ kind }) => kind === "wrong-regions");
  if (wrongList !== undefined) throw new CommandError(wrongList.message);
  const isMajority = (count: number): boolean => 2 * count > set.regions.length;
  const enrolled = acceptors.filter(({ identity }) => identity === "enrolled").map(({ region }) => region);
  const voters = enrolled.filter((region) => set.change?.waitingFor.includes(region) !== true);
  const open = replicas.filter(({ reachable, closed }) => reachable && closed !== true);
  const beside = open.filter(({ region }) => enrolled.includes(region));
  const survivors = open
    .filter(({ region, applied = 0, revision = 0 }) =>
      enrolled.includes(region)
        ? // Without a majority, even an empty replica is saved, because its copy includes the acceptor's votes.
          applied > 0 || !isMajority(enrolled.length)
        : // A region that lost its acceptor reloads from a survivor. It is saved only if it is ahead of them all.
          applied > 0 && !beside.some((one) => (one.applied ?? 0) >= applied && (one.revision ?? 0) >= revision),
    )
    .map(({ region }) => region);
  const silent = [...new Set([...set.silent, ...replicas.flatMap((one) => (one.reachable ? [] : [one.region]))])];
  const [ahead] = replicas.toSorted(
    (a, b) => (b.revision ?? 0) - (a.revision ?? 0) || (b.applied ?? 0) - (a.applied ?? 0),
  );
  const found = { revision: ahead?.revision ?? 1, slot: ahead?.applied ?? 0, survivors, lost: set.lost, silent };
  if (isMajority(voters.length)) {
    const page = ahead?.closed === true ? "closed" : await readWithMajority(session, namespace);
    if (page === "closed") return { ...found, type: "closed" };
    if (page !== null) {
      const { history, revision, slot, time } = page;
      // A history begins with its first set of acceptors.
      const beganAt = set.epoch === 0 ? acceptors.find(({ region }) => region === voters[0])?.createdAt : undefined;
      return {
        ...found,
        type: "working",
        revision,
        slot,
        present: { history, revision, time, beganAt },
        survivors: [],
      };
    }
  }
  if (silent.length > 0) return { ...found, type: "silent" };
  return { ...found, type: set.epoch === null ? "unused" : "lost" };
}

/** @returns null if the read fails for lack of a majority. */
async function readWithMajority(session: BackupSession, namespace: string): Promise<BackupPageJson | "closed" | null> {
  const request = { method: "GET", path: "/backup", final: ["awaits-restore", "wrong-regions"] } as const;
  return session.send<BackupPageJson>(namespace, request).catch((error: unknown) => {
    if (SynodError.is(error, "awaits-restore")) return "closed";
    if (SynodError.is(error, "wrong-regions")) throw new CommandError(error.message);
    if (SynodError.is(error) && (error.status === 503 || error.code === "deadline")) return null;
    throw error;
  });
}
