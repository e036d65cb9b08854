/** `synod decide`: proposes a value for a decision, or reads the chosen one. */
import { command } from "../command.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { readNumber } from "../flags.ts";
import { print } from "../../program/output.ts";
import { clientOf, connectionFlags, connectionNotes, explained, line, valueToJson } from "../verbs/client.ts";

export const decide = command({
  name: "decide",
  about: "propose a value, and print the one that is chosen for ever",
  usage: ["ID [VALUE]", "ID --wait SECONDS"],
  words: [1, 2],
  flags: {
    wait: { value: "SECONDS", about: "without VALUE: how long to wait until a value is chosen, or Infinity (0)" },
    json: { about: "print JSON, which says whether this proposal was chosen" },
    ...connectionFlags,
  },
  notes: `Without VALUE it proposes nothing, and the exit code is 1 if no value was chosen yet.\n${connectionNotes}`,
  run: async ({ values, switches, words: [id = "", value] }) =>
    explained(async () => {
      const wait = readNumber("--wait", values.wait);
      if (wait !== undefined && value !== undefined)
        throw new UsageError("give either a VALUE or --wait: a proposal always ends with a chosen value");
      const synod = clientOf(values);
      const chosen = value === undefined ? await synod.decision(id, { wait }) : await synod.decide(id, value);
      if (chosen === null) throw new CommandError(`no value was chosen for ${id} yet`);
      const yours = "yours" in chosen && chosen.yours;
      print(switches.has("json") ? line({ ...valueToJson(chosen), yours }) : `${chosen.text()}\n`);
      return 0;
    }),
});
