/** `synod decisions`: lists the decisions with their chosen values. */
import { command } from "../command.ts";
import {
  alwaysJson,
  clientOf,
  connectionFlags,
  connectionNotes,
  explained,
  line,
  valueToJson,
} from "../verbs/client.ts";
import { printEach } from "../verbs/verbs.ts";

export const decisions = command({
  name: "decisions",
  about: "list the decisions with their chosen values",
  usage: ["[PREFIX]"],
  words: [0, 1],
  flags: {
    after: { value: "ID", about: "list only the ids that sort after this one" },
    ...alwaysJson,
    ...connectionFlags,
  },
  notes: connectionNotes,
  run: async ({ values, words: [prefix] }) =>
    explained(async () =>
      printEach(clientOf(values).decisions({ prefix, after: values.after }), (one) =>
        line({ id: one.id, ...valueToJson(one) }),
      ),
    ),
});
