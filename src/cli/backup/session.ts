/** What `synod backup`, `restore` and `recover` share: requests to any namespace, the backup bucket, and output. */
import { setTimeout as pause } from "node:timers/promises";
import type { Archive, BackupPlace } from "../../backup/archive.ts";
import { SynodError } from "../../client/index.ts";
import type { StoredBackupsJson } from "../../client/json-types.ts";
import { backOff, type Request, type Transport } from "../../client/transport/transport.ts";
import { limits } from "../../support/limits.ts";
import { systemNamespace } from "../../support/names/system-namespace.ts";
import { skippedAsDeleted } from "../../support/text/deletion.ts";
import type { Invocation } from "../command.ts";
import { explained, line, transportOf } from "../verbs/client.ts";
import { CommandError, explain, UsageError } from "../../program/errors.ts";
import { log, print } from "../../program/output.ts";
import { clearProgress } from "../progress.ts";
import { onEndingSignals } from "../../program/signals.ts";
import { openDirectory } from "./directory.ts";

type Flags = Invocation<"url" | "namespace" | "timeout" | "from">;

export class BackupSession {
  readonly signal: AbortSignal;
  /** The namespace that the flag or the environment names. */
  readonly namespace: string | undefined;
  /** The address that the flag or the environment names. */
  readonly url: string;
  /** The highest exit code of the failures after which the command has continued. */
  exitCode = 0;
  readonly #flags: Flags;
  readonly #transports = new Map<string, Transport>();

  constructor(flags: Flags, signal: AbortSignal) {
    this.#flags = flags;
    this.signal = signal;
    this.namespace = flags.values.namespace ?? (process.env["SYNOD_NAMESPACE"] || undefined);
    this.url = flags.values.url ?? process.env["SYNOD_URL"] ?? "";
  }

  transport(namespace: string): Transport {
    return this.#transports.getOrInsertComputed(namespace, () => transportOf({ ...this.#flags.values, namespace }));
  }

  /** Sends a request with retries. Every request of a backup or a restore is idempotent. */
  async send<Json>(namespace: string, request: Omit<Request, "repeatable">): Promise<Json> {
    const repeatable = request.method === "GET" ? "reads" : "same-effect";
    return (await this.transport(namespace).send({ signal: this.signal, ...request, repeatable })).json as Json;
  }

  /** Like `send`, for a request that Synod may refuse until new acceptors have copied all decisions. */
  async sendAfterHandover<Json>(namespace: string, request: Omit<Request, "repeatable">): Promise<Json> {
    const began = performance.now();
    for (let failures = 0; ; failures += 1) {
      try {
        return await this.send<Json>(namespace, { ...request, final: [...(request.final ?? []), "catching-up"] });
      } catch (error) {
        if (!SynodError.is(error, "catching-up")) throw error;
        const isHandover = error.details["handover"] === true;
        const waitMs = isHandover ? limits.backup.handoverWaitMs : this.transport(namespace).timeoutMs;
        if (performance.now() > began + waitMs) throw error;
        if (isHandover && failures === 0) this.note(`waiting for ${namespace}: ${error.message}`);
        await pause(backOff(failures));
      }
    }
  }

  /** Like `send`, for a response that is a file. */
  async bytes(namespace: string, path: string): Promise<Uint8Array<ArrayBuffer>> {
    const transport = this.transport(namespace);
    const until = performance.now() + transport.timeoutMs;
    for (let failures = 0; ; failures += 1) {
      // A file of a backup has several megabytes, so it gets a longer timeout.
      const signal = AbortSignal.any([this.signal, AbortSignal.timeout(8 * transport.timeoutMs)]);
      try {
        const response = await transport.open(path, { signal });
        if (!response.ok) await transport.jsonIn(response);
        await transport.refusePage(response);
        return new Uint8Array(await response.arrayBuffer());
      } catch (thrown) {
        this.signal.throwIfAborted();
        const error = SynodError.is(thrown) ? thrown : transport.unreachable(thrown);
        if (!transport.mayRetry(error) || performance.now() > until) throw error;
        await pause(backOff(failures));
      }
    }
  }

  /** Opens the backups in `directory`, or with `--stored` those in the deployment's bucket. */
  async archive(directory: string | undefined): Promise<Archive> {
    if ((directory === undefined) !== this.#flags.switches.has("stored"))
      throw new UsageError("give either a directory, or --stored for the deployment's bucket");
    return directory === undefined ? this.bucket() : openDirectory(directory, { onRenamed: (text) => this.note(text) });
  }

  bucket(): Archive {
    const listed = async (namespace: string): Promise<StoredBackupsJson> => {
      const found = await this.send<StoredBackupsJson>(namespace, { method: "GET", path: "/backups" });
      if (!found.bucket) throw new UsageError("the deployment has no bucket with the binding BACKUPS");
      return found;
    };
    return {
      // Only the root token can list all namespaces. Any other API token sees the backups of its own namespace only.
      namespaces: async () =>
        (await listed(systemNamespace).catch(nullIfNotRoot))?.namespaces ?? [
          this.#flags.values.from ?? this.namespace ?? "default",
        ],
      names: async (namespace) => (await listed(namespace)).backups,
      read: async ({ namespace, name }, file) =>
        this.bytes(namespace, `/backups/${encodeURIComponent(name)}/${file}`).catch((error: unknown) => {
          if (SynodError.is(error, "backup-not-found")) return null;
          throw error;
        }),
    };
  }

  /** Prints one result, as text or with `--json` as JSON. */
  report(text: string, json: object): void {
    clearProgress();
    print(this.#flags.switches.has("json") ? line(json) : `${text}\n`);
  }

  note(text: string): void {
    clearProgress();
    log(`synod: ${text}`);
  }

  /** Reports a part of the work that was not done. The command continues, but does not exit with 0. */
  fail(text: string): void {
    this.note(text);
    this.exitCode ||= 1;
  }

  /** Like `attempt`, for a namespace that the operator has not named. A deleted one is skipped with a note. */
  async attemptUnlessDeleted(namespace: string, work: () => Promise<unknown>): Promise<boolean> {
    return this.attempt(namespace, async () =>
      work().catch((error: unknown) => {
        if (!SynodError.is(error, "namespace-deleted")) throw error;
        this.note(skippedAsDeleted(namespace));
      }),
    );
  }

  /** Runs the work for one of several namespaces. Reports a failure without throwing. @returns whether it succeeded. */
  async attempt(what: string, work: () => Promise<unknown>): Promise<boolean> {
    try {
      await explained(work);
      return true;
    } catch (error) {
      this.signal.throwIfAborted();
      if (!(error instanceof CommandError)) throw error;
      clearProgress();
      error.message = `${what}: ${error.message}`;
      explain(error);
      this.exitCode = Math.max(this.exitCode, error.exitCode);
      return false;
    }
  }
}

/** For `catch`: turns `forbidden` into null. Only the root token may use the system namespace. */
export function nullIfNotRoot(error: unknown): null {
  if (SynodError.is(error, "forbidden")) return null;
  throw error;
}

/** Runs a command. A signal such as SIGINT makes `work` throw, so that it can clean up. @returns the exit code. */
export async function inSession(flags: Flags, work: (session: BackupSession) => Promise<void>): Promise<number> {
  const interrupted = new AbortController();
  const stop = onEndingSignals((name) => {
    stop();
    interrupted.abort(new CommandError(`interrupted by ${name}`));
  });
  const session = new BackupSession(flags, interrupted.signal);
  try {
    await explained(async () => work(session));
    return session.exitCode;
  } finally {
    stop();
    clearProgress();
  }
}

export const labelOf = ({ namespace, name }: BackupPlace): string => `${namespace}/${name}`;

/** @param only from `--backup`: a name, or the label that the commands print. */
export const isNamed = (place: BackupPlace, only: string | undefined): boolean =>
  only === undefined || only === place.name || only === labelOf(place);
