/** P6: a decision occurs once in a group. Also counts the cases of groups. The other checkers judge each step. */
import type { CheckerOf } from "./checker.ts";
import { violated } from "../violated.ts";

export const groups: CheckerOf = ({ cluster: { world } }) => ({
  onAcceptorStep({ request: { body }, reply }) {
    if (body.type !== "steps") return;
    const subjects = body.steps.map(({ subject }) => subject);
    if (new Set(subjects).size < subjects.length) violated("P6", `a group has ${subjects.join(", ")}`);
    if (reply.type !== "group") return world.count(`group-${reply.type}`);
    const types = new Set(reply.replies.map((one) => one?.type));
    if (types.has("accepted")) world.count(types.has("outranked") ? "group-partly-accepted" : "group-accepted");
    if (types.has(undefined)) world.count("group-not-inherited");
    if (reply.replies.length < subjects.length) world.count("group-cut");
  },
});
