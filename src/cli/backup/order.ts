/** What the operator has ordered with the flags of `synod restore`, and the commands that its messages advise. */
import type { BackupPlace } from "../../backup/archive.ts";
import { UsageError } from "../../program/errors.ts";
import type { Invocation } from "../command.ts";
import { readChoice } from "../flags.ts";
import { quoted } from "../quoted.ts";

/** `--backup`. `newest`: the flag is absent. Unlike `latest`, that accepts no doubt about a loss of data (SPEC Y26). */
export type Wish =
  | { readonly type: "newest" | "latest" | "before-loss" }
  | { readonly type: "named"; readonly name: string };

export interface Order {
  /** Undefined with `--stored`. */
  readonly directory: string | undefined;
  /** The flag `--url`. */
  readonly url: string | undefined;
  readonly isAll: boolean;
  /** `--from`, or the namespace in `--backup NAMESPACE/NAME`. */
  readonly from: string | undefined;
  /** The namespace that `--namespace` or the environment names. Undefined with `--all`. */
  readonly into: string | undefined;
  readonly backup: Wish;
  readonly replace: boolean;
  readonly noCopy: boolean;
  readonly otherHistory: boolean;
  readonly jobs: "run" | "pause" | undefined;
  readonly noTokens: boolean;
}

export const jobsFlag = {
  value: "run|pause",
  about: "pause stops schedules, and queues that are pushed or have jobs, until you resume them",
  offers: ["run", "pause"],
} as const;

function wishOf(text: string | undefined): Wish {
  if (text === undefined) return { type: "newest" };
  return text === "latest" || text === "before-loss" ? { type: text } : { type: "named", name: text };
}

/** The NAMESPACE of `--backup NAMESPACE/NAME`. */
export const namespaceIn = (label: string): string | undefined => /^([\w-]+)\/[^/]+$/.exec(label)?.[1];

/** @param namespace from the flag or the environment. @throws {UsageError} */
export function readOrder(
  { values, switches, words }: Invocation<"url" | "namespace" | "from" | "backup" | "jobs">,
  namespace: string | undefined,
): Order {
  const [isAll, backup] = [switches.has("all"), wishOf(values.backup)];
  if (isAll && (backup.type === "named" || (values.namespace ?? values.from) !== undefined))
    throw new UsageError(
      "--all restores each namespace from its own backups: leave out --namespace, --from and the name of a backup",
    );
  return {
    directory: words[0],
    url: values.url,
    isAll,
    from: values.from ?? namespaceIn(values.backup ?? ""),
    into: isAll ? undefined : namespace,
    backup,
    replace: switches.has("replace"),
    noCopy: switches.has("no-copy"),
    otherHistory: switches.has("other-history"),
    jobs: readChoice("--jobs", values.jobs, jobsFlag.offers),
    noTokens: switches.has("no-tokens"),
  };
}

/** True if the operator has asked for one namespace only. The API tokens are then no part of the order. */
export const namesNamespace = ({ from, into }: Order): boolean => (from ?? into) !== undefined;

export const nameIn = (wish: Wish): string | undefined => (wish.type === "named" ? wish.name : undefined);

/** A command for the same backups and the same deployment, on a line of its own. */
export function commandFor(
  { directory, url }: Pick<Order, "directory" | "url">,
  verb: "restore" | "recover",
  flags: readonly string[],
): string {
  const source = directory === undefined ? "--stored" : quoted(directory);
  return `\n  ${["synod", verb, source, ...flags, ...(url === undefined ? [] : ["--url", quoted(url)])].join(" ")}`;
}

/** The command that restores one backup beside the present data. */
export const commandForCopy = (order: Order, { namespace, name }: BackupPlace): string =>
  commandFor(order, "restore", [
    ...["--backup", quoted(`${namespace}/${name}`), "--namespace", `${namespace}-copy`],
    ...["--jobs", "pause", "--no-tokens"],
  ]);

/** The command that repairs a loss of all storage. It leaves alone the namespaces that have not lost their data. */
export function commandAfterLoss(order: Order): string {
  const { isAll, from, into, backup, jobs = "pause", noCopy, noTokens } = order;
  return commandFor(order, "restore", [
    ...(isAll ? ["--all"] : []),
    ...(from === undefined ? [] : ["--from", from]),
    ...(into === undefined ? [] : ["--namespace", into]),
    ...["--backup", quoted(nameIn(backup) ?? "before-loss"), "--replace", "--other-history", "--jobs", jobs],
    ...(noCopy ? ["--no-copy"] : []),
    ...(noTokens ? ["--no-tokens"] : []),
  ]);
}
