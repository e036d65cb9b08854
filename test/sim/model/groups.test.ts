/** Every state of small groups of decisions (`groups/model.ts`). */
import type { Subject } from "../../../src/paxos/messages.ts";
import type { Cast } from "./groups/acceptors.ts";
import { catchingUp, checkGroups, learned, proposing, repeated, split, x, y, type Pinned } from "./groups/check.ts";

const vote = (subject: Subject, round: number): Cast => ({ subject, round, value: `${subject} ${round}` });

const models: readonly Pinned[] = [
  {
    title: "[P6, P7] rival groups agree while an acceptor cuts its replies",
    proposers: [proposing(x, y), proposing(y, x)],
    third: "cut",
    states: 133_709,
    landmarks: [...split, ...learned],
  },
  {
    title: "[P6] rivals agree while an acceptor takes only single messages",
    proposers: [proposing(x, y), { ...proposing(y), cutOffFrom: "a" }],
    third: "single",
    states: 92_593,
    landmarks: split,
  },
  {
    title: "[P10] catching up between two rivals changes no value",
    proposers: [{ ...proposing(x), cutOffFrom: "c" }, catchingUp(x), { ...proposing(x), cutOffFrom: "a" }],
    third: "group",
    states: 85_798,
    landmarks: [...repeated, ...learned],
  },
  {
    title: "[P6, M8] a group runs while a new set inherits a chosen value and a lone vote",
    proposers: [proposing(x, y)],
    third: "group",
    sealed: [[vote(x, 1), vote(y, 1)], [vote(x, 1)], []],
    states: 67_131,
    landmarks: ["a group splits in phase 2", "a value is chosen again"],
  },
  {
    title: "[P7, M7] rivals agree while a new set inherits different votes",
    proposers: [proposing(y), proposing(y)],
    third: "group",
    sealed: [[vote(y, 1)], [vote(y, 2)], []],
    states: 64_796,
    landmarks: learned,
  },
  {
    title: "[P13] a group with early values meets a rival",
    proposers: [
      { ...proposing(x, y), cutOffFrom: "b" },
      { ...proposing(y), cutOffFrom: "a" },
    ],
    third: "cut",
    early: true,
    states: 5_479,
    landmarks: ["rivals win one decision each"],
  },
  {
    title: "[P10, P13] a group catches up beside an early value",
    proposers: [proposing(x), catchingUp(x)],
    third: "group",
    early: true,
    states: 50_257,
    landmarks: repeated,
  },
];

const largeModels: readonly Pinned[] = [
  {
    title: "[P13] rival groups agree with early values",
    proposers: [proposing(x, y), { ...proposing(y), cutOffFrom: "a" }],
    third: "cut",
    early: true,
    states: 345_308,
    landmarks: [...split, ...learned],
  },
];

checkGroups(process.env["SYNOD_MODEL"] === "large" ? [...models, ...largeModels] : models);
