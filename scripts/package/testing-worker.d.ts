/**
 * Skips time for Synod and for `Date` in this Worker. Resolves when everything that became due has been applied, and
 * the handlers of the due jobs have returned. Locks and leases end if their ttl is skipped. Live registrations stay.
 * @param options `wait` is how many real seconds a running attempt gets before time moves on without it. Default: 10.
 */
export declare function advance(seconds: number, options?: { readonly wait?: number | undefined }): Promise<void>;

/**
 * Deletes Synod's data in all namespaces, and ends the registrations. The Worker's own Durable Objects restart, and keep
 * their storage. Outside the default namespace, declared schedules start with the next write.
 */
export declare function reset(): Promise<void>;
/**
 * Deletes Synod's data, and sets the clock.
 * @param options `now` is the time at which the clock starts, such as `"2030-01-31T09:00:00Z"`. Default: the real time.
 */
export declare function reset(options?: { readonly now?: Date | string | number | undefined }): Promise<void>;

/** Hangs a region, such as `"wnam"`. Its objects neither answer nor call anyone until `resume` or `reset`. */
export declare function hang(region: string): Promise<void>;
/** Ends the hang of a region, which then catches up. */
export declare function resume(region: string): Promise<void>;
