/** Reads with a level of consistency, and lists in pages. */
import { invalid } from "./error.ts";
import { callRules, is, type CallOptions } from "./options.ts";
import type { Request, Transport } from "./transport/transport.ts";
import { warnOnce } from "./warning.ts";

/** The options of reads. They choose how current the result must be. */
export interface ReadOptions extends CallOptions {
  /**
   * A `linearizable` read sees every write that has completed. A `session` read sees at least the revision `atLeast`. A
   * `local` read returns the data of the nearest replica, which may be stale, and works even without a majority of
   * regions. Default: `"linearizable"`.
   */
  readonly consistency?: "linearizable" | "session" | "local" | undefined;
  /** The lowest revision that a `session` read accepts. Default: the highest revision that this client has seen. */
  readonly atLeast?: number | undefined;
  /** How stale the result of a `local` read may be, in seconds. Default: any age. */
  readonly maxAge?: number | undefined;
}

export const readRules = {
  ...callRules,
  consistency: is.oneOf("linearizable", "session", "local"),
  atLeast: is.integer(0),
  maxAge: is.number(0, 9e9),
} as const;

/** The parameters of a query string. Values must be percent-encoded already. Undefined ones are left out. */
export type QueryValues = Readonly<Record<string, string | number | boolean | undefined>>;

/** @returns the query string with its question mark, or "". @throws {SynodError} for conflicting options. */
export function queryOf(
  transport: Transport,
  options: ReadOptions & { readonly revision?: number | undefined },
  more: QueryValues = {},
): string {
  const { consistency, atLeast, maxAge, revision } = options;
  if (revision !== undefined && consistency !== undefined) throw invalid("revision and consistency exclude each other");
  if (atLeast !== undefined && consistency !== "session") throw invalid('atLeast needs consistency: "session"');
  // Only warn: `service` has had an option `maxAge` since 0.2.0, and a program may pass the same options to `get`.
  if (maxAge !== undefined && consistency === undefined) warnOnce('maxAge is ignored without consistency: "local"');
  else if (maxAge !== undefined && consistency !== "local") throw invalid('maxAge needs consistency: "local"');
  const parameters = Object.entries({
    ...more,
    consistency,
    "at-least": consistency === "session" ? (atLeast ?? transport.revision) : undefined,
    "max-age": maxAge === undefined || consistency === undefined ? undefined : Math.floor(maxAge * 1000),
  }).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  return parameters.length === 0 ? "" : `?${parameters.join("&")}`;
}

/** @internal Read options with their own timeout. A watch needs one, to retry its listing through any outage. */
export type TimedReadOptions = ReadOptions & Pick<Request, "timeoutMs">;

export async function read<Json>(
  transport: Transport,
  path: string,
  options: TimedReadOptions,
  query?: QueryValues,
): Promise<Json> {
  const { signal, timeoutMs } = options;
  const request = { method: "GET", path: path + queryOf(transport, options, query), repeatable: "reads" } as const;
  return (await transport.send({ ...request, signal, timeoutMs })).json as Json;
}

export interface Paged {
  /** Continues the list. Null on the last page. */
  readonly cursor: string | null;
}

/** Iterates the pages of a list. @param readPage gets the cursor of the previous page, or null for the first page. */
export async function* pagesOf<Page extends Paged>(
  readPage: (cursor: string | null) => Promise<Page>,
): AsyncGenerator<Page, void> {
  let page = await readPage(null);
  yield page;
  while (typeof page.cursor === "string") {
    page = await readPage(page.cursor);
    yield page;
  }
}

/** @param query the parameters for every page. After the first page, the cursor replaces `revision`. */
export const readPages = <Page extends Paged>(
  transport: Transport,
  path: string,
  options: TimedReadOptions,
  query: QueryValues = {},
): AsyncGenerator<Page, void> =>
  pagesOf(async (cursor) => {
    const next = cursor === null ? query : { ...query, revision: undefined, cursor: encodeURIComponent(cursor) };
    return read<Page>(transport, path, options, next);
  });
