/**
 * Checks single-decree Paxos in every state within the budgets. Each model asserts its number of states. A different
 * number means different behaviour: find the cause before you update it. `SYNOD_MODEL=large` adds the models that take
 * minutes.
 */
import { atOnce, checkAgreement, type Pinned } from "./single-decree/check.ts";
import { unlimited } from "./single-decree/state.ts";

const oneProposer = ["both proposers learn it", "two ballots lead at once"];

/** Two rivals, whose only ballots may send their values early (P13). */
const early = { ...atOnce, ballots: [1, 1], early: [1, 1] } as const;

const models: readonly Pinned[] = [
  {
    title: "answers late and in any order",
    budgets: { ballots: [1, 1] },
    states: 66_535,
  },
  {
    title: "the second proposer only asks, twice",
    budgets: { ...atOnce, ballots: [1, 2], secondOnlyAsks: true },
    states: 40_064,
    absent: ["votes differ"],
  },
  {
    title: "an acceptor is emptied",
    budgets: { ...atOnce, ballots: [1, 1], emptiedAcceptors: 1 },
    states: 7_288,
  },
  {
    title: "a proposer crashes and meets its own past, answers late",
    budgets: { ballots: [2, 0], proposerCrashes: 1 },
    states: 8_555,
    absent: oneProposer,
  },
  {
    title: "three messages of one attempt are duplicated, answers late",
    budgets: { ballots: [1, 0], duplications: 3 },
    states: 3_450,
    absent: [...oneProposer, "votes differ", "a value is adopted"],
  },
  { title: "early values during a restore", budgets: { ...early, restore: true }, states: 74_134 },
];

const largeModels: readonly Pinned[] = [
  { title: "early values, and an acceptor is emptied", budgets: { ...early, emptiedAcceptors: 1 }, states: 32_723 },
  {
    title: "an early value, and a proposer that only asks",
    budgets: { ...early, ballots: [1, 2], secondOnlyAsks: true, early: [1, 0] },
    states: 164_480,
    absent: ["votes differ", "a promise is set aside after an early value"],
  },
  {
    title: "early values, two ballots each",
    budgets: { ...early, ballots: [2, 2], refusalsDelivered: false },
    states: 556_518,
  },
  { title: "an early value, answers late and in any order", budgets: { early: [0, 1] }, states: 670_725 },
  {
    title: "two ballots each, refusals delivered",
    budgets: { ...atOnce, ballots: [2, 2] },
    states: 1_122_675,
  },
  {
    title: "answers late and in any order, one message duplicated",
    budgets: { ballots: [1, 1], duplications: 1 },
    states: 995_733,
  },
  {
    title: "answers late and in any order, any message duplicated",
    budgets: { ballots: [1, 1], duplications: unlimited },
    states: 750_341,
  },
  {
    title: "an acceptor is emptied, and the first proposer tries twice",
    budgets: { ...atOnce, ballots: [2, 1], emptiedAcceptors: 1 },
    states: 169_152,
  },
  {
    title: "a proposer crashes and meets its own past, answers late, one message duplicated",
    budgets: { ballots: [2, 0], duplications: 1, proposerCrashes: 1 },
    states: 80_534,
    absent: oneProposer,
  },
  {
    title: "late answers reach the next attempt, which crashed in between",
    budgets: { ballots: [2, 0], strayAnswers: true, proposerCrashes: 1 },
    states: 176_453,
    absent: oneProposer,
  },
];

const large = process.env["SYNOD_MODEL"] === "large";

checkAgreement(large ? [...models, ...largeModels] : models);
