/** `synod lock` and `synod elect`: run a command while a lock is held, or an election is led (`holding.ts`). */
import { command } from "../command.ts";
import { UsageError } from "../../program/errors.ts";
import { readNumber } from "../flags.ts";
import { fenceVariables } from "../verbs/fences.ts";
import { holdingFlags, holdingNotes, runHolding } from "./holding.ts";

const notes = `The command's own synod kv, txn, enqueue and run start can write only until a loss.\n${holdingNotes}`;

/** The value of the headers `If-Lock` and `If-Election`, which fence a write. */
const fenceOf = (name: string, token: number): string => `${encodeURIComponent(name)};${token}`;

export const lock = command({
  name: "lock",
  about: "run a command while holding a lock",
  usage: ["NAME -- COMMAND"],
  words: [1, 1],
  programAfter: "--",
  flags: {
    wait: { value: "SECONDS", about: "how long to wait for it (0)" },
    owner: { value: "TEXT", about: "a name that other clients see (HOST:PID)" },
    ...holdingFlags,
  },
  notes,
  async run(invocation) {
    const { values, words } = invocation;
    const [name = ""] = words;
    const wait = readNumber("--wait", values.wait);
    return runHolding(invocation, {
      acquire: async (synod, options) => synod.lock(name, { ...options, wait, owner: values.owner }),
      mayWait: (wait ?? 0) > 0,
      variables: ({ token }, env) => fenceVariables("SYNOD_LOCK", fenceOf(name, token), env),
    });
  },
});

export const elect = command({
  name: "elect",
  about: "run a command while leading an election",
  usage: ["NAME --value VALUE -- COMMAND"],
  words: [1, 1],
  programAfter: "--",
  flags: {
    value: { value: "VALUE", about: "what other clients read as the leader" },
    owner: { value: "TEXT", about: "a name that other clients see (HOST:PID)" },
    wait: { value: "SECONDS", about: "how long to wait for it (for ever)" },
    ...holdingFlags,
  },
  notes,
  async run(invocation) {
    const { values, words } = invocation;
    const [name = ""] = words;
    const { value } = values;
    if (value === undefined) throw new UsageError("--value is needed (see --help)");
    const wait = readNumber("--wait", values.wait);
    return runHolding(invocation, {
      acquire: async (synod, options) => synod.stand(name, { ...options, wait, value, owner: values.owner }),
      mayWait: wait !== 0,
      variables: ({ token }, env) => fenceVariables("SYNOD_ELECTION", fenceOf(name, token), env),
    });
  },
});
