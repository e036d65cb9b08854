/** What the commands that use the client library share: connection flags, the client, JSON output, and exit codes. */
import { causeOf } from "../../client/errors/call-site.ts";
import { Synod, SynodError, type Change, type Entry, type Value, type Watched } from "../../client/index.ts";
import { Transport, type TransportOptions } from "../../client/transport/transport.ts";
import { textOf, utf8 } from "../../support/bytes.ts";
import type { Flag } from "../command.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { withVariableHint } from "../../program/token-advice.ts";
import { readNumber, apiTokenOf } from "../flags.ts";
import { fetchWithDigits, withoutMarks } from "./digits.ts";
import { fenceHeaders, type Fencing } from "./fences.ts";

export const connectionFlags = {
  url: { value: "URL", about: "the address of Synod (SYNOD_URL)" },
  namespace: { value: "NAME", about: "the namespace (SYNOD_NAMESPACE, or default)" },
  timeout: { value: "SECONDS", about: "until a request fails, with all its retries (15)" },
} as const satisfies Record<string, Flag>;
type ClientValues = Readonly<Partial<Record<keyof typeof connectionFlags, string>>>;

export const connectionNotes = `SYNOD_TOKEN in the environment is the API token.
Exit codes: 0 yes, 1 no, 2 wrong usage or token, 3 Synod cannot be reached or has no majority, or a write is in doubt.`;

/** The flag `--json` for commands that always print JSON, so that a script can pass it to every command. */
export const alwaysJson = { json: { about: "print JSON, which this command always does" } } as const;

/** Synod has no majority or cannot be reached, or the outcome of a write is unknown. */
export class Unavailable extends CommandError {
  override readonly exitCode = 3;
}

export const clientOf = (values: ClientValues, fencing: Fencing = "never"): Synod => {
  const [url, options] = settingsOf(values, fencing);
  return new Synod(url, { ...options, fetch: fetchWithDigits, share: true });
};

/** The client library's transport, for routes that have no method in `Synod`. */
export const transportOf = (values: ClientValues, fencing: Fencing = "never"): Transport =>
  new Transport(...settingsOf(values, fencing));

/** A transport for routes that do not exist below `/ns/`. It ignores SYNOD_NAMESPACE. */
export function deploymentTransportOf(values: ClientValues): Transport {
  const [url, options] = settingsOf(values, "never");
  return new Transport(url, { ...options, namespace: undefined });
}

/** The environment for a child program. If that program calls `synod`, it reaches the same deployment and namespace. */
export const environmentOf = ({ url, namespace }: ClientValues): NodeJS.ProcessEnv => ({
  ...process.env,
  ...(url === undefined ? {} : { SYNOD_URL: url }),
  ...(namespace === undefined ? {} : { SYNOD_NAMESPACE: namespace }),
});

function settingsOf(values: ClientValues, fencing: Fencing): [url: string, options: TransportOptions] {
  const env = environmentOf(values);
  const { SYNOD_URL: url = "", SYNOD_NAMESPACE: namespace = "" } = env;
  if (url === "") throw new UsageError("set SYNOD_URL, or pass --url: the address of Synod, as http://127.0.0.1:8787");
  const options = {
    token: apiTokenOf(process.env),
    namespace: values.namespace ?? (namespace === "" ? undefined : namespace),
    timeout: readNumber("--timeout", values.timeout),
    headers: fenceHeaders(fencing, env),
  };
  return [url, options];
}

function adviceOn({ code, details }: SynodError): string {
  if (code === "no-quorum") return ". See `synod status`. Reads that take --consistency local need no majority";
  const missing = details["missing"] as { readonly ns?: string; readonly on?: string } | undefined;
  // Another namespace does not help if the request needs the root token.
  const mayBeElsewhere = code === "forbidden" && missing?.ns === "default" && missing.on !== "everything";
  return mayBeElsewhere ? ". For another namespace, pass --namespace or set SYNOD_NAMESPACE" : "";
}

/** Turns an error of the client into one line and an exit code. */
export async function explained<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (!SynodError.is(error)) throw error;
    const { code, status, retryable, outcome } = error;
    const doubt = outcome === "unknown" ? "; the write may have been applied" : "";
    const text = `${withVariableHint(causeOf(error))} (${code}${doubt})${adviceOn(error)}`;
    // These errors get exit code 2, because a script would read exit code 1 as "the key does not exist".
    const isWrong =
      ["invalid-argument", "not-synod", "not-found", "method-not-allowed"].includes(code) ||
      (["unauthorized", "forbidden", "namespace-deleted"].includes(code) && outcome !== "unknown") ||
      status === 400;
    if (isWrong) throw new UsageError(text, { cause: error });
    const isAway =
      code === "network" ||
      code === "deadline" ||
      (status >= 500 && code !== "quota-exceeded") ||
      (retryable && status === 429);
    // An unknown outcome gets exit code 3, because a script would read exit code 1 as "nothing was written".
    throw isAway || outcome === "unknown"
      ? new Unavailable(text, { cause: error })
      : new CommandError(text, { cause: error });
  }
}

/** The value as the API shows it: text, or base64 with `encoding`. */
export function valueToJson({ bytes }: Pick<Value, "bytes">): object {
  const text = textOf(bytes);
  return text === null ? { value: bytes.toBase64(), encoding: "base64" } : { value: text };
}

export function keyToJson(bytes: Uint8Array): object {
  const text = textOf(bytes);
  return text === null ? { key: bytes.toBase64(), keyEncoding: "base64" } : { key: text };
}

export const entryToJson = (entry: Entry): object => ({
  ...keyToJson(entry.keyBytes),
  ...valueToJson(entry),
  revision: entry.revision,
  version: entry.version,
  expires: entry.expires,
});

export function changeToJson(change: Change): object {
  if (change.type === "reset") return { type: change.type };
  const { type, keyBytes, revision, author } = change;
  const previous = change.previous && entryToJson(change.previous);
  return {
    type,
    ...(type === "put" ? entryToJson(change.entry) : { ...keyToJson(keyBytes), revision }),
    author,
    previous,
  };
}

export function rangeOf(key: string | undefined, prefix: string | undefined): Exclude<Watched, { from: unknown }> {
  if (key !== undefined && prefix === undefined) return { key };
  if (key === undefined && prefix !== undefined) return { prefix: literal(prefix) };
  throw new UsageError("give either a KEY or a --prefix");
}

/** The library refuses a text such as `a/*` as a prefix. A command has no other way to name such keys. */
export const literal = (prefix: string): Uint8Array => utf8(prefix);

export const line = (value: unknown): string => withoutMarks(`${JSON.stringify(value)}\n`);
