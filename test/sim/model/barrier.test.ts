/**
 * Checks the production `Barriers` and acceptors in every state within the budgets, while writes are proposed, taken
 * over, trimmed and acknowledged. A read must see every slot acknowledged before it started (R1, R2). The reported age
 * of a state must not be too low (R4). The model's clocks show the highest acknowledged slot. State counts and mutants
 * are checked as in `log.test.ts`.
 */
import { barrierMutants } from "./barrier/mutants.ts";
import { checkModels, checkMutants, type Pinned } from "./log/checks.ts";

const served = ["a read is served", "a read must find an acknowledged slot, and does"];
const comparison = ["two ballots lead at once", "two ballots send different values", "votes differ in one slot"];
const holes = ["a no-op is chosen", "a slot is learned while a hole is open", "a takeover adopts above a hole"];

const models: readonly Pinned[] = [
  {
    title: "a read during a takeover",
    budgets: { slots: 1, ballots: [1, 1], reads: 1 },
    states: 5_842,
    reached: [...served, ...comparison],
  },
  {
    title: "a read that counts votes during a takeover, and the age of leaders",
    budgets: { slots: 1, ballots: [1, 1], reads: 1, readerCounts: true, clocks: true },
    states: 7_347,
    reached: [...served, ...comparison],
  },
  {
    title: "an acceptor is emptied during a read",
    budgets: { slots: 1, ballots: [1, 0], reads: 1, emptiedAcceptors: 1 },
    states: 822,
    reached: served,
  },
];

const largeModels: readonly Pinned[] = [
  {
    title: "a read while two slots at once are taken over",
    budgets: { ballots: [1, 1], reads: 1 },
    states: 1_029_616,
    reached: [...served, ...comparison, ...holes, "two slots are chosen"],
  },
  {
    title: "two reads that overlap",
    budgets: { slots: 1, ballots: [1, 0], reads: 2 },
    states: 15_958,
    reached: served,
  },
  {
    title: "a read during a takeover, answers late",
    budgets: { slots: 1, ballots: [1, 1], reads: 1, lateAnswers: true },
    states: 112_864,
    reached: [...served, ...comparison],
  },
  {
    title: "a read while slots are trimmed and taken over",
    budgets: { ballots: [1, 1], oneAtATime: true, refusalsDelivered: true, reads: 1 },
    states: 697_454,
    reached: [
      ...served,
      ...comparison,
      "a proposer finds itself behind the floor",
      "two slots are chosen",
      "votes are trimmed",
    ],
  },
];

checkModels("[R1] a read finds what was acknowledged before it", models, largeModels);
checkMutants("the model of the barrier", barrierMutants);
