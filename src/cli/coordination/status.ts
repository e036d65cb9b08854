/** `synod time` and `synod status`: the time and the state of a deployment. */
import { command } from "../command.ts";
import { alwaysJson, clientOf, connectionFlags, connectionNotes, explained } from "./client.ts";
import { printResponse } from "./verbs.ts";

export const time = command({
  name: "time",
  about: "print the bounds of the true time, in ms since 1970",
  usage: [""],
  flags: { ...alwaysJson, ...connectionFlags },
  notes: connectionNotes,
  run: async ({ values }) => explained(async () => printResponse(await clientOf(values).now())),
});

export const status = command({
  name: "status",
  about: "print the state of replicas, acceptors and clocks",
  usage: [""],
  flags: { ...alwaysJson, ...connectionFlags },
  notes: connectionNotes,
  run: async ({ values }) => explained(async () => printResponse(await clientOf(values).status())),
});
