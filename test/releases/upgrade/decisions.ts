/** Two rivals propose for each id, through different gateways. Both must get one value, and it must stay. */
import { listIn, memberOf, textIn } from "../recorded/json.ts";
import { expectStatus, Violation, type Caller } from "./caller.ts";
import type { Workload } from "./load.ts";

const rivals = ["ada", "bob"];

export function decisions(caller: Caller): Workload {
  const chosen = new Map<string, string>();
  let round = 0;
  let groups = 0;

  const race = async (id: string): Promise<void> => {
    const replies = await Promise.all(rivals.map(async (value) => caller.write(`PUT /decisions/${id}`, value)));
    const answers = replies.map((reply) => expectStatus(reply, `a proposal for ${id}`, 200, 201).json);
    const winners = rivals.filter((_, at) => memberOf(answers[at] ?? null, "yours") === true);
    const [winner] = winners;
    if (winner === undefined || winners.length > 1 || answers.some((answer) => textIn(answer, "value") !== winner)) {
      throw new Violation(`the rivals for ${id} got ${JSON.stringify(answers)}`);
    }
    chosen.set(id, winner);
  };

  // Concurrent proposals that meet at a gateway form a group (P6).
  const raceForTwo = async (): Promise<void> => {
    round += 1;
    await Promise.all([race(`left-${round}`), race(`right-${round}`)]);
  };

  // The acceptors bundle the votes of a large group (D5).
  const proposeMany = async (): Promise<void> => {
    const proposals = Array.from({ length: 10 }, (_, at) => ({ id: `group-${groups}-${at}`, value: `value-${at}` }));
    groups += 1;
    const reply = await caller.write("POST /decisions", { proposals });
    // A gateway of 0.1.0 lacks this route, and says so in these words.
    if (reply.status === 404 && reply.text.includes("is no door")) return;
    const { json } = expectStatus(reply, "a group of proposals", 200);
    for (const [at, result] of listIn(json, "results").entries()) {
      const { id = "", value } = proposals[at] ?? {};
      if (memberOf(result, "problem") !== null) continue;
      if (textIn(result, "value") !== value) throw new Violation(`${id} got ${JSON.stringify(result)}`);
      if (at % 5 === 0) chosen.set(id, value);
    }
  };

  const audit = async (): Promise<string> => {
    for (const [id, winner] of chosen) {
      const { json, text } = await caller.write(`PUT /decisions/${id}`, "late");
      if (textIn(json, "value") !== winner) throw new Violation(`${id} had the value ${winner}, and now has ${text}`);
    }
    return `${chosen.size} decisions`;
  };

  return { clients: [raceForTwo, proposeMany], audit };
}
