/** `synod locks` and `synod elections`: who holds or leads, who waits, and removing one of them. */
import type { Leader } from "../../client/index.ts";
import { command } from "../command.ts";
import { CommandError } from "../errors.ts";
import { readInteger } from "../flags.ts";
import { alwaysJson, clientOf, connectionFlags, connectionNotes, explained, line, valueToJson } from "./client.ts";
import { consistencyFlags, consistencyForm, consistencyOf } from "./reads.ts";
import { checkForm, printEach, printResponse, verbsOf } from "./verbs.ts";

const lockForms = [`get NAME ${consistencyForm}`, "break NAME [TOKEN]"];
const electionForms = [...lockForms, "watch NAME"];

const flags = { ...consistencyFlags, ...alwaysJson, ...connectionFlags };

const notes = `get prints the first entry and those that wait. Its exit code is 1 if there is none.
break removes the entry with the fencing token TOKEN, by default the first. The next client follows at once. The writes of the
removed one are refused, but it may work on until its next renewal.
${connectionNotes}`;

export const locks = command({
  name: "locks",
  about: "show who holds a lock and who waits, or break it",
  usage: [`${verbsOf(lockForms).join("|")} NAME`, ...lockForms],
  verbs: verbsOf(lockForms),
  words: [1, Infinity],
  flags,
  notes,
  run: async (invocation) =>
    explained(async () => {
      checkForm("locks", lockForms, invocation);
      const { values, words } = invocation;
      const [verb, name = "", token] = words;
      const synod = clientOf(values);
      if (verb === "break") return printRemoved(name, await synod.breakLock(name, breakOptionsOf(token)));
      const lock = await synod.lockInfo(name, consistencyOf(values));
      return printResponse(lock, lock.holder !== null);
    }),
});

export const elections = command({
  name: "elections",
  about: "show who leads and who waits, or remove a leader",
  usage: [`${verbsOf(electionForms).join("|")} NAME`, ...electionForms],
  verbs: verbsOf(electionForms),
  words: [1, Infinity],
  flags,
  notes: `watch prints the leader now and after each change.\n${notes}`,
  run: async (invocation) =>
    explained(async () => {
      checkForm("elections", electionForms, invocation);
      const { values, words } = invocation;
      const [verb, name = "", token] = words;
      const synod = clientOf(values);
      if (verb === "break") return printRemoved(name, await synod.breakElection(name, breakOptionsOf(token)));
      if (verb === "watch") return printEach(synod.leader(name), (one) => line({ name, leader: candidateToJson(one) }));
      const { leader, waiting } = await synod.electionInfo(name, consistencyOf(values));
      const election = { name, leader: candidateToJson(leader), waiting: waiting?.map(candidateToJson) ?? null };
      return printResponse(election, leader !== null);
    }),
});

const breakOptionsOf = (token: string | undefined) => ({ token: readInteger("TOKEN", token, 1) });

const candidateToJson = (candidate: Leader | null): object | null =>
  candidate && { token: candidate.token, ...valueToJson(candidate) };

function printRemoved(name: string, token: number | null): number {
  if (token === null) throw new CommandError(`${name} has no such entry`);
  return printResponse({ name, token });
}
