import type { Synod } from "../client/index.ts";

/** A running Synod with a temporary store. It needs no token. */
export interface TestSynod extends AsyncDisposable {
  /** The address on 127.0.0.1, for the clients of your app. */
  readonly url: string;
  /** A client. `stop` closes it. A mock of `fetch` must pass on its requests. */
  readonly synod: Synod;
  /**
   * Skips time for Synod, but not for this process. Resolves when everything that became due has been applied, and the
   * running workers have finished the due jobs. Locks and leases end if their ttl is skipped. Live registrations stay.
   * Skipped time counts towards a wait for a decision. While a majority of the regions hangs, only the clock moves.
   * @param options `wait` is how many real seconds a running attempt gets before time moves on without it. Default: 10.
   */
  readonly advance: (seconds: number, options?: { readonly wait?: number | undefined }) => Promise<void>;
  /**
   * Deletes the data of all namespaces, and ends the registrations and hangs. The address stays, and workers keep running.
   * @param options `now` is the time at which the clock starts, such as `"2030-01-31T09:00:00Z"`. Default: the real time.
   */
  readonly reset: {
    // With this form, `reset` fits any callback, as in `advance(0).then(reset)`.
    (): Promise<void>;
    // `object` lets a test pass the context of its runner.
    (options?: object & { readonly now?: Date | string | number | undefined }): Promise<void>;
  };
  /** Hangs a region, such as `"wnam"`. Its objects neither answer nor call anyone until `resume` or `reset`. */
  readonly hang: (region: string) => Promise<void>;
  /** Ends the hang of a region, which then catches up. */
  readonly resume: (region: string) => Promise<void>;
  /** Ends Synod and deletes its files. That also happens when this process ends in any way. */
  readonly stop: () => Promise<void>;
}

/**
 * Starts the real Synod on a free port. If the project has no `workerd`, the first call downloads it.
 * @example
 * ```ts
 * import { startSynod } from "synod/testing";
 * await using test = await startSynod();
 * await test.synod.put("session", "ada", { ttl: 60 });
 * await test.advance(61);
 * ```
 */
export declare function startSynod(): Promise<TestSynod>;
