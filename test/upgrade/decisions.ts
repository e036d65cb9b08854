/** Two rivals propose for each id, through different gateways. Both must get one value, and it must stay. */
import { memberOf, textIn } from "../released/json.ts";
import { expectStatus, Violation, type Caller } from "./caller.ts";
import type { Workload } from "./load.ts";

const rivals = ["ada", "bob"];

export function decisions(caller: Caller): Workload {
  const chosen = new Map<string, string>();
  let round = 0;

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

  const audit = async (): Promise<string> => {
    for (const [id, winner] of chosen) {
      const { json, text } = await caller.write(`PUT /decisions/${id}`, "late");
      if (textIn(json, "value") !== winner) throw new Violation(`${id} had the value ${winner}, and now has ${text}`);
    }
    return `${chosen.size} decisions`;
  };

  return { clients: [raceForTwo], audit };
}
