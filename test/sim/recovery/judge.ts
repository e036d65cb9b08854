/** Compares the state after a recovery with all that was acknowledged, and with what the sources held. */
import { systemNamespace } from "../../../src/support/names/system-namespace.ts";
import { json } from "../actors/api/answers.ts";
import type { ApiCall } from "../actors/api/driver.ts";
import type { World } from "../world.ts";
import { isOk, type Token } from "./clients.ts";
import type { Sources } from "./sources.ts";

export interface Evidence {
  readonly world: World;
  readonly calls: readonly ApiCall[];
  readonly sources: ReadonlyMap<string, Sources>;
  /** When the majority was lost, when all its messages had arrived, and when the recovery had succeeded. */
  readonly times: { readonly lost: number; readonly settled: number; readonly recovered: number };
  /** At the end: the keys of each namespace that works, the list of namespaces, and the API tokens. */
  readonly keys: ReadonlyMap<string, readonly string[]>;
  readonly listed: readonly string[];
  readonly tokens: readonly (Token & { readonly works: boolean })[];
}

const revisionOf = ({ headers }: ApiCall): number => Number(headers.get("synod-revision"));
const newestIn = ({ savedRevision, survivingRevision }: Sources): number => Math.max(savedRevision, survivingRevision);
const lastPart = ({ sent }: ApiCall): string => sent.path.split("/").at(-1) ?? "";

/** @returns the broken rules, each with its first case. */
export function judge(evidence: Evidence): readonly string[] {
  const { sources, keys, listed, calls } = evidence;
  const found = [...sources].flatMap(([namespace, own]) => {
    if (namespace === systemNamespace) return judgeTokens(evidence, own).slice(0, 1);
    if (!own.isKnown) return [];
    if (!keys.has(namespace)) return [`[Y13] the recovery has succeeded, but the namespace ${namespace} does not work`];
    if (own.backups.length === 0) evidence.world.count("namespace-without-backup");
    return [
      ...(listed.includes(namespace) ? [] : [`[Y13] the namespace ${namespace} is not listed`]),
      ...judgeDecisions(evidence, namespace, own).slice(0, 1),
      ...judgeWrites(evidence, namespace, own).slice(0, 1),
    ];
  });
  const crashed = calls.filter(({ body }) => json(body)["code"] === "internal").slice(0, 1);
  return [...found, ...crashed.map(({ sent, body }) => `[U1] ${sent.method} ${sent.path}: ${JSON.stringify(body)}`)];
}

function judgeWrites({ world, calls, keys, times }: Evidence, namespace: string, sources: Sources): readonly string[] {
  const writes = calls.filter(({ sent }) => sent.path.startsWith(`/ns/${namespace}/kv/`));
  const exists = (call: ApiCall): boolean => keys.get(namespace)?.includes(lastPart(call)) === true;
  const before = writes.filter((call) => isOk(call) && (call.returnedAt ?? 0) <= times.lost);
  const since = writes.filter((call) => isOk(call) && call.calledAt > times.settled);
  const held = before.filter((call) => revisionOf(call) <= newestIn(sources));
  const holderOf = (call: ApiCall): string =>
    revisionOf(call) > sources.savedRevision
      ? "only a survivor"
      : revisionOf(call) > sources.survivingRevision
        ? "only a backup"
        : "each source";
  for (const call of held) world.count(`write-of-${holderOf(call).replaceAll(" ", "-")}`);
  if (held.length < before.length) world.count("write-of-no-source");
  const highest = Math.max(0, ...before.map(revisionOf));
  return [
    ...held
      .filter((call) => !exists(call))
      .map((call) => `[Y13] ${call.sent.path} is gone, which ${holderOf(call)} had`),
    ...since
      .filter((call) => !exists(call))
      .map(({ sent }) => `[M17] ${sent.path} was written after the loss, and is gone`),
    ...since
      .filter((call) => revisionOf(call) <= highest)
      .map(({ sent }) => `[Y2] ${sent.path} has a revision of the lost log`),
    ...writes
      // That client repeats a refused write.
      .filter((call) => call.client !== "insisting" && json(call.body)["outcome"] === "not-applied" && exists(call))
      .map(({ sent }) => `[U1] ${sent.path} was refused, and exists`),
  ];
}

function judgeDecisions({ world, calls, times }: Evidence, namespace: string, sources: Sources): readonly string[] {
  const asked = calls.filter(({ sent }) => sent.path.startsWith(`/ns/${namespace}/decisions/`));
  return [...Map.groupBy(asked, lastPart)].flatMap(([id, all]) => {
    const valueOf = ({ body }: ApiCall): string => String(json(body)["value"]);
    const told = all.filter(isOk);
    const [acknowledged] = told.filter(({ returnedAt }) => (returnedAt ?? 0) <= times.lost);
    const saved = sources.backups.flatMap(
      ({ lines }) => lines.find((line) => line.type === "decision" && line.id === id)?.value ?? [],
    );
    const chosen = acknowledged === undefined ? saved[0] : valueOf(acknowledged);
    const vote = sources.votes.get(id);
    const atTheEnd = all.filter((call) => call.client === "final").map((call) => (isOk(call) ? valueOf(call) : "open"));
    if (saved.some((value) => value !== chosen))
      return [`[Y8] a backup has ${saved.join(" and ")} for ${id}, but ${chosen} was chosen`];
    // The gateway's clock is wrong by less than this.
    const isMissed =
      saved.length === 0 && sources.backups.some(({ time }) => time > (acknowledged?.returnedAt ?? Infinity) + 1_000);
    if (isMissed) return [`[Y8] a backup lacks the decision ${id}`];
    if (chosen !== undefined && (saved.length > 0 || vote === chosen)) {
      const holder = saved.length === 0 ? "survivor" : "backup";
      world.count(
        saved.length > 0 && vote !== undefined && vote !== chosen
          ? "lone-vote-against-backup"
          : `decision-of-a-${holder}`,
      );
      const other = [...told.map(valueOf), ...atTheEnd].find((value) => value !== chosen);
      return other === undefined
        ? []
        : [`[Y6] the decision ${id} became ${other}, although a ${holder} had the chosen ${chosen}`];
    }
    // It may get another value, but only one. Gateways may have cached the old one until they restart.
    if (chosen !== undefined) world.count("decision-of-no-source");
    const old = told.filter(({ calledAt }) => calledAt <= times.settled).map(valueOf);
    const values = new Set(told.map(valueOf).filter((value) => !old.includes(value)));
    const isKept = values.size === 0 || (values.size === 1 && atTheEnd.every((value) => values.has(value)));
    return isKept ? [] : [`[C2] the decision ${id} became ${[...values, ...atTheEnd].join(" and ")}`];
  });
}

function judgeTokens({ world, tokens, times }: Evidence, sources: Sources): readonly string[] {
  // A revision of the new lineage is above those of all sources.
  const isHeld = (revision: number): boolean => revision <= newestIn(sources) || revision > times.lost;
  return tokens
    .flatMap(({ name, creation, revocation, revokedAt, works }) => {
      if (revokedAt !== null && isHeld(revokedAt)) {
        if (revokedAt > sources.savedRevision && revokedAt <= sources.survivingRevision)
          world.count("revoked-after-backup");
        return works ? [`[Y13] the revoked API token ${name} works`] : [];
      }
      const mustWork = revocation === null && isHeld(Number(json(creation.body)["revision"]));
      return mustWork && !works ? [`[Y13] the API token ${name} is gone`] : [];
    })
    .toSorted((a, b) => Number(b.includes("revoked")) - Number(a.includes("revoked")));
}
