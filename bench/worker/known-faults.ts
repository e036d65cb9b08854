/** What `wrong-clock.ts` adds to the Worker, and `bench/doctor.ts` must find. */
export const faults = { region: "weur", offsetMs: 200, startMs: 300 } as const;
