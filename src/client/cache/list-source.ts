/** Where a cached list comes from, and how it is read while a majority of the regions may be unreachable. */
import { SynodError } from "../error.ts";
import { after, limited, type Limits } from "../lifetime/limited.ts";
import type { Transport } from "../transport/transport.ts";

/** The instances of a service, or the keys of a prefix, at one revision. */
export interface List<Item> {
  readonly items: readonly Item[];
  readonly revision: number;
  /** Lets a later lookup of a service wait for a change. */
  readonly index?: number;
}

export interface Reading extends Pick<Limits, "lifetime" | "signal"> {
  /** The `index` of an earlier result. The lookup then waits for a change. */
  readonly index?: number | undefined;
  /** If given, the lookup is not linearizable, but accepts a state of this age, in ms. */
  readonly acceptedAgeMs?: number | undefined;
  /** If true, the lookup accepts the nearest region's state, however old. */
  readonly isFallback?: boolean;
}

export interface ListSource<Item> {
  /** JSON that is equal for sources of the same list. */
  readonly identity: unknown;
  /** For messages, such as `the instances of web`. */
  readonly subject: string;
  /** True if the program has chosen the consistency of the lookups. */
  readonly hasNamedConsistency: boolean;
  /** The errors after which the last list must not be used again, not even in an outage. */
  readonly forgetsAfter: readonly SynodError["code"][];
  readonly lookUp: (transport: Transport, reading: Reading) => Promise<List<Item>>;
}

interface FirstList<Item> {
  readonly list: List<Item>;
  readonly source: "exact" | "fallback";
}

/** Also asks the nearest region if the lookup is late or finds no majority. The first list that arrives counts. */
export async function lookUpOrFallBack<Item>(
  transport: Transport,
  { lookUp }: ListSource<Item>,
  reading: Reading,
  hedgeDelayMs: number,
): Promise<FirstList<Item>> {
  const ended = new AbortController();
  const send = async (source: FirstList<Item>["source"]): Promise<FirstList<Item>> => ({
    list: await lookUp(transport, { ...reading, signal: ended.signal, isFallback: source === "fallback" }),
    source,
  });

  const { promise: wanted, resolve: wantFallback } = Promise.withResolvers<void>();
  const cancel = after(Math.min(hedgeDelayMs, transport.timeoutMs / 2), wantFallback);
  const race = async (): Promise<FirstList<Item>> => {
    const fallback = wanted.then(async () => send("fallback"));
    const exact = send("exact").catch(async (error: unknown) => {
      if (!SynodError.is(error, "no-quorum")) throw error;
      wantFallback();
      return fallback;
    });
    return Promise.race([exact, fallback.catch(async () => exact)]);
  };

  return limited(reading, race).finally(() => {
    cancel();
    ended.abort();
  });
}
