/** The recipes for Workers, with what they use of the platform. Each simulated process is one isolate. */
import type { TaughtProgram } from "./bill.ts";

/** Each isolate has a visitor each second. */
export const flagReaders = (isolates: number): TaughtProgram => ({
  file: "docs/guides/worker.md",
  marker: '"flags/"',
  copies: isolates,
  countedMs: 90_000,
  startWithinMs: 30_000,
  isEmbedded: true,
  edit: (text) => `
    const visit = (_, route) => setInterval(() => route({ var: { synod }, json() {} }), 1000);
    const app = { get: visit };
    ${text}`,
});

/** The alarms of the three objects are too few to count, but the leader's object never sleeps. */
export const objectCandidates: TaughtProgram = {
  file: "examples/durable-object-leader.md",
  marker: "class Candidate",
  copies: 3,
  isEmbedded: true,
  ownAwakeObjects: 1,
  edit: (text) => `${text}\nawait new Candidate().start();`,
  given: ({ process, copy }) => ({
    local: () => null,
    DurableObject: class {
      readonly ctx = {
        id: { name: `object-${copy}` },
        storage: { setAlarm: (at: number) => process.setTimer(() => void this.alarm(), at - Date.now()) },
      };
      async alarm(): Promise<void> {}
    },
  }),
};
