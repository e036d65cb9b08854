/** `synod services`: looks up the instances of a service. */
import { command } from "../command.ts";
import { CommandError } from "../errors.ts";
import { print } from "../output.ts";
import { alwaysJson, clientOf, connectionFlags, connectionNotes, explained, line } from "./client.ts";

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
    explained(async () => {
      const options = { tags: values.tags?.split(","), near: values.near };
      const instances = await clientOf(values).service(name, options).instances();
      if (instances.length === 0) throw new CommandError(`no healthy instance of ${name} was found`);
      print(instances.map(line).join(""));
      return 0;
    }),
});
