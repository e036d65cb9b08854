/** `synod decide`, `synod time`, `synod services` and `synod status`: one question, one answer. */
import { command } from "../command.ts";
import { CommandError } from "../errors.ts";
import { print } from "../output.ts";
import { alwaysJson, clientOf, connectionFlags, connectionNotes, explained, line, valueToJson } from "./client.ts";

export const decide = command({
  name: "decide",
  about: "propose a value, and print the one that is chosen for ever",
  usage: ["ID [VALUE]"],
  words: [1, 2],
  flags: { json: { about: "print JSON, which says whether this proposal was chosen" }, ...connectionFlags },
  notes: `Without VALUE it proposes nothing, and the exit code is 1 if no value was chosen yet.\n${connectionNotes}`,
  run: async ({ values, switches, words: [id = "", value] }) =>
    explained(async () => {
      const synod = clientOf(values);
      const chosen = value === undefined ? await synod.decision(id) : await synod.decide(id, value);
      if (chosen === null) throw new CommandError(`no value was chosen for ${id} yet`);
      const yours = "yours" in chosen && chosen.yours;
      print(switches.has("json") ? line({ ...valueToJson(chosen), yours }) : `${chosen.text()}\n`);
      return 0;
    }),
});

export const time = command({
  name: "time",
  about: "print the bounds of the true time, in ms since 1970",
  usage: [""],
  flags: { ...alwaysJson, ...connectionFlags },
  notes: connectionNotes,
  run: async ({ values }) => printLines(async () => [await clientOf(values).now()]),
});

export const services = command({
  name: "services",
  about: "print the healthy instances of a service, one in each line",
  usage: ["NAME"],
  words: [1, 1],
  flags: {
    tags: { value: "A,B", about: "only instances with all of these tags" },
    near: { value: "REGION", about: "the region to sort by (the nearest)" },
    ...alwaysJson,
    ...connectionFlags,
  },
  notes: `The exit code is 1 if there is none.\n${connectionNotes}`,
  run: async ({ values, words: [name = ""] }) =>
    printLines(async () => {
      const options = { tags: values.tags?.split(","), near: values.near };
      const instances = await clientOf(values).service(name, options).instances();
      if (instances.length === 0) throw new CommandError(`no healthy instance of ${name} was found`);
      return instances;
    }),
});

export const status = command({
  name: "status",
  about: "print the state of replicas, acceptors and clocks",
  usage: [""],
  flags: { ...alwaysJson, ...connectionFlags },
  notes: connectionNotes,
  run: async ({ values }) => printLines(async () => [await clientOf(values).status()]),
});

async function printLines(ask: () => Promise<readonly object[]>): Promise<number> {
  print((await explained(ask)).map(line).join(""));
  return 0;
}
