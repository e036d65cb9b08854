/**
 * Checks the production `Log` and acceptors in every state within the budgets, with pipelining, takeover and trimming.
 * Each model asserts its number of states. A different number means different behaviour: find the cause before you
 * update it. `SYNOD_MODEL=large` adds the models that take minutes. Every mutant must violate its expected invariant.
 */
import { checkModels, checkMutants, type Pinned } from "./log/checks.ts";
import { checkReduction } from "./log/reduction.ts";
import { logMutants } from "./log/mutants.ts";

const comparison = ["two ballots send different values", "votes differ in one slot"];
const duel = ["two ballots lead at once", ...comparison];
const holes = ["a no-op is chosen", "a slot is learned while a hole is open", "a takeover adopts above a hole"];
const pipelined = [...holes, "two slots are chosen"];
const trimmed = [...duel, "a proposer finds itself behind the floor", "two slots are chosen", "votes are trimmed"];

const models: readonly Pinned[] = [
  {
    title: "two slots at once, and a takeover",
    budgets: { ballots: [1, 1] },
    states: 2_008,
    reached: [...duel, ...pipelined],
  },
  {
    title: "a proposer crashes and meets its own past",
    budgets: { ballots: [2, 0], proposerCrashes: 1 },
    states: 5_330,
    reached: [...comparison, ...pipelined],
  },
  {
    title: "an acceptor is emptied",
    budgets: { ballots: [1, 1], emptiedAcceptors: 1 },
    states: 7_650,
    reached: [...duel, ...pipelined, "all is chosen without an emptied acceptor"],
  },
  {
    title: "promises come page by page",
    budgets: { ballots: [1, 1], pageRows: 1 },
    states: 2_345,
    reached: [...duel, ...pipelined],
  },
  {
    title: "three slots one at a time, trimmed as they are applied",
    budgets: { slots: 3, ballots: [1, 1], oneAtATime: true, refusalsDelivered: true },
    states: 3_632,
    reached: trimmed,
  },
  {
    title: "an acceptor is set back to a copy, and asked again",
    budgets: { slots: 1, ballots: [1, 0], asksAgain: 1, restoredAcceptors: 1, requestsOnce: true },
    states: 2_523,
    reached: ["a restored acceptor retires"],
  },
];

const largeModels: readonly Pinned[] = [
  {
    title: "two slots at once, and the first proposer comes back",
    budgets: { ballots: [2, 1] },
    states: 247_936,
    reached: [...duel, ...pipelined],
  },
  {
    title: "two slots at once, and the second proposer insists",
    budgets: { ballots: [1, 2] },
    states: 271_035,
    reached: [...duel, ...pipelined],
  },
  {
    title: "the first proposer comes back, promises come page by page",
    budgets: { ballots: [2, 1], pageRows: 1 },
    states: 495_288,
    reached: [...duel, ...pipelined],
  },
  {
    title: "the first proposer comes back, perhaps without its memory",
    budgets: { ballots: [2, 1], proposerCrashes: 1 },
    states: 399_802,
    reached: [...duel, ...pipelined],
  },
  {
    title: "answers reach their proposer after the phase that asked for them",
    budgets: { ballots: [1, 1], lateAnswers: true },
    states: 95_380,
    reached: [...duel, ...pipelined],
  },
  {
    title: "the leader asks again",
    budgets: { ballots: [1, 1], asksAgain: 1 },
    states: 27_681,
    reached: [...duel, ...pipelined],
  },
  {
    title: "two ballots each in one slot, refusals delivered",
    budgets: { slots: 1, ballots: [2, 2], refusalsDelivered: true },
    states: 78_145,
    reached: duel,
  },
  {
    title: "one slot at a time, trimmed, and the second proposer insists",
    budgets: { ballots: [1, 2], oneAtATime: true, refusalsDelivered: true },
    states: 15_158,
    reached: trimmed,
  },
  {
    title: "an acceptor is set back to a copy, and its proposer tries again",
    budgets: { slots: 1, ballots: [2, 0], restoredAcceptors: 1, requestsOnce: true },
    states: 73_644,
    reached: [...comparison, "a restored acceptor retires"],
  },
  {
    // Takes 15 minutes and needs a larger heap: `NODE_OPTIONS=--max-old-space-size=14000`.
    title: "two slots at once, and both proposers come back",
    budgets: { ballots: [2, 2] },
    states: 20_098_184,
    reached: [...duel, ...pipelined],
  },
];

checkModels("[C2] the log agrees in every state", models, largeModels);
checkMutants("the model of the log", logMutants);
checkReduction({ slots: 1, ballots: [2, 1] });
