/** `synod locks` and `synod elections`: show the holder or leader and the waiting clients, or remove an entry. */
import type { Leader } from "../../client/index.ts";
import type { ElectionPageJson, LockPageJson } from "../../client/json-types.ts";
import { percent } from "../../client/keys/encoding.ts";
import { readPages } from "../../client/transport/reads.ts";
import { command, type Invocation } from "../command.ts";
import { CommandError } from "../../program/errors.ts";
import { readInteger } from "../flags.ts";
import {
  alwaysJson,
  clientOf,
  connectionFlags,
  connectionNotes,
  explained,
  line,
  transportOf,
  valueToJson,
} from "../verbs/client.ts";
import { consistencyFlags, consistencyForm, consistencyOf } from "../verbs/reads.ts";
import { noteFiltering } from "../verbs/filtered.ts";
import { checkForm, printEach, printLive, printResponse, verbsOf } from "../verbs/verbs.ts";

const lockForms = [`list [PREFIX] ${consistencyForm}`, `get NAME ${consistencyForm}`, "break NAME [TOKEN]"];
const electionForms = [...lockForms, "watch NAME"];

const flags = { ...consistencyFlags, ...alwaysJson, ...connectionFlags };

const notes = `list prints one line for each name that has an entry: the first one, and how many wait.
get prints the first entry and those that wait. Its exit code is 1 if there is none.
owner is HOST:PID by default. since is when the entry became the first or began to wait, in ms since 1970. remaining is in seconds.
break removes the entry with the fencing token TOKEN, by default the first. The next client follows at once. The writes of the
removed one are refused, but it may work on until its next renewal.
${connectionNotes}`;

export const locks = command({
  name: "locks",
  about: "list locks, show who holds one and who waits, or break it",
  usage: [`${verbsOf(lockForms).join("|")}`, ...lockForms],
  verbs: verbsOf(lockForms),
  words: [1, Infinity],
  flags,
  notes,
  run: async (invocation) =>
    explained(async () => {
      checkForm("locks", lockForms, invocation);
      const { values, words } = invocation;
      const [verb, name = "", token] = words;
      if (verb === "list") await noteFiltering(values, "locks");
      if (verb === "list")
        return printEach(pagesOf<LockPageJson>("/locks", name, values), (page) => page.locks.map(line).join(""));
      const synod = clientOf(values);
      if (verb === "break") return printRemoved(name, await synod.breakLock(name, breakOptionsOf(token)));
      const lock = await synod.lockInfo(name, consistencyOf(values));
      return printResponse(lock, lock.holder !== null);
    }),
});

export const elections = command({
  name: "elections",
  about: "list elections, show who leads and who waits, or remove a leader",
  usage: [`${verbsOf(electionForms).join("|")}`, ...electionForms],
  verbs: verbsOf(electionForms),
  words: [1, Infinity],
  flags,
  notes: `watch prints the leader now and after each change.\n${notes}`,
  run: async (invocation) =>
    explained(async () => {
      checkForm("elections", electionForms, invocation);
      const { values, words } = invocation;
      const [verb, name = "", token] = words;
      if (verb === "list") await noteFiltering(values, "locks");
      if (verb === "list")
        return printEach(pagesOf<ElectionPageJson>("/elections", name, values), (page) =>
          page.elections.map(line).join(""),
        );
      const synod = clientOf(values);
      if (verb === "break") return printRemoved(name, await synod.breakElection(name, breakOptionsOf(token)));
      if (verb === "watch") return printLive(synod.leader(name), (one) => line({ name, leader: candidateToJson(one) }));
      const { leader, waiting } = await synod.electionInfo(name, consistencyOf(values));
      const election = { name, leader: candidateToJson(leader), waiting: waiting?.map(candidateToJson) ?? null };
      return printResponse(election, leader !== null);
    }),
});

const pagesOf = <Page extends LockPageJson | ElectionPageJson>(
  path: string,
  prefix: string,
  values: Invocation<keyof typeof flags>["values"],
): AsyncIterable<Page> =>
  readPages<Page>(transportOf(values), path, consistencyOf(values), {
    prefix: percent(prefix, "the prefix"),
    limit: 1000,
  });

const breakOptionsOf = (token: string | undefined) => ({ token: readInteger("TOKEN", token, 1) });

const candidateToJson = (candidate: Leader | null): object | null =>
  candidate && {
    token: candidate.token,
    ...valueToJson(candidate),
    owner: candidate.owner,
    since: candidate.since,
    remaining: candidate.remaining,
  };

function printRemoved(name: string, token: number | null): number {
  if (token === null) throw new CommandError(`${name} has no such entry`);
  return printResponse({ name, token });
}
