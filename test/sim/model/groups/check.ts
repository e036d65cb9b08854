/** Declares the tests of models of groups, and has the parts of their set-ups. */
import { expect, test } from "vitest";
import { decisionSubject, type Subject } from "../../../../src/paxos/messages.ts";
import { explore } from "../explorer.ts";
import { groups, type Setup } from "./model.ts";

export const [x, y] = [decisionSubject("x"), decisionSubject("y")];
export const proposing = (...subjects: readonly Subject[]) => ({ purpose: "learn", subjects }) as const;
export const catchingUp = (...subjects: readonly Subject[]) => ({ purpose: "vote-again", subjects }) as const;

export const split = ["a group splits in phase 2", "rivals win one decision each"];
export const learned = ["promises prove a choice", "refusals prove a choice"];
export const repeated = ["catching up finds nothing", "a value is chosen again"];

export type Pinned = Setup & { title: string; states: number; landmarks: readonly string[] };

export function checkGroups(models: readonly Pinned[]): void {
  test.each(models.map((model) => [model.title, model] as const))("%s", (_, model) => {
    const { violation, reached, states } = explore(groups(model));
    if (violation !== null)
      throw new Error(`${violation.invariant}: ${violation.detail}: ${violation.trace.join(", ")}`);
    expect(model.landmarks.filter((landmark) => !reached.includes(landmark))).toEqual([]);
    expect(states).toBe(model.states);
  });
}
