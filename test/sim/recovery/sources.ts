/**
 * What the survivors and the backups hold after the loss. It reads their rows and files itself, so that it shares no
 * mistake with the commands.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { compareBallots } from "../../../src/paxos/ballot.ts";
import { decisionSubject } from "../../../src/paxos/messages.ts";
import { systemKey } from "../../../src/store/shared/key-space.ts";
import { slot } from "../../../src/support/brand.ts";
import { textOf } from "../../../src/support/bytes.ts";
import { systemNamespace } from "../../../src/support/names/system-namespace.ts";
import { decodeProposal } from "../../../src/wire/decision-value.ts";
import type { Deployment } from "./deployment.ts";

interface Line {
  readonly type: string;
  readonly id?: string;
  readonly value?: string;
  readonly space?: string;
  readonly key?: string;
}

export interface SavedBackup {
  /** When it began, by the clock of a gateway. */
  readonly time: number;
  readonly revision: number;
  readonly lines: readonly Line[];
}

export interface Sources {
  readonly backups: readonly SavedBackup[];
  /** The highest revision of the backups, and of the surviving replicas. 0 if there is none. */
  readonly savedRevision: number;
  readonly survivingRevision: number;
  /** By id, the value of the survivors' highest vote. */
  readonly votes: ReadonlyMap<string, string>;
  /** A source names the namespace, so a recovery can find it. */
  readonly isKnown: boolean;
}

function backupsIn(folder: string): readonly SavedBackup[] {
  const finished = (existsSync(folder) ? readdirSync(folder) : []).filter((name) =>
    existsSync(join(folder, name, "manifest.json")),
  );
  return finished.map((name) => {
    const read = (file: string): Buffer => readFileSync(join(folder, name, file));
    const manifest = JSON.parse(read("manifest.json").toString()) as SavedBackup & { parts: { file: string }[] };
    const texts = manifest.parts.flatMap(({ file }) => gunzipSync(read(file)).toString().split("\n").slice(0, -1));
    return { time: manifest.time, revision: manifest.revision, lines: texts.map((text) => JSON.parse(text) as Line) };
  });
}

/** @param decisions the paths of all that clients have asked for. @returns the sources of each namespace. */
export function readSources(
  { clusters, survivors }: Deployment,
  directory: string,
  decisions: readonly string[],
): ReadonlyMap<string, Sources> {
  const systemLines = backupsIn(join(directory, systemNamespace)).flatMap(({ lines }) => lines);
  const isListed = (namespace: string): boolean =>
    systemLines.some(({ space, key }) => space === "system-namespace" && key === namespace) ||
    survivors.some((region) => {
      const store = clusters.get(systemNamespace)?.replica(region).store;
      return store?.exists === true && store.get(systemKey("namespace", namespace)) !== null;
    });
  const entries = [...clusters].map(([namespace, cluster]): readonly [string, Sources] => {
    const backups = backupsIn(join(directory, namespace));
    const stores = survivors.map((region) => cluster.replica(region).store).filter(({ exists }) => exists);
    const ids = decisions
      .filter((path) => path.startsWith(`/ns/${namespace}/`))
      .map((path) => path.split("/").at(-1) ?? "");
    const votes = ids.flatMap((id) => {
      const all = survivors.flatMap(
        (region) => cluster.acceptor(region).storage.votes(decisionSubject(id), slot(1), 1, 1).votes,
      );
      const [highest] = all.toSorted((a, b) => compareBallots(b.ballot, a.ballot));
      const proposal = highest === undefined ? null : decodeProposal(highest.value);
      return proposal === null ? [] : [[id, textOf(proposal.value) ?? ""] as const];
    });
    const sources = {
      backups,
      savedRevision: Math.max(0, ...backups.map(({ revision }) => revision)),
      survivingRevision: Math.max(0, ...stores.map(({ revision }) => revision)),
      votes: new Map(votes),
      isKnown: namespace === systemNamespace || backups.length > 0 || isListed(namespace),
    };
    return [namespace, sources];
  });
  return new Map(entries);
}
