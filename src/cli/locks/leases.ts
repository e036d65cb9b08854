/** `synod lease` renews a lease while a command runs (`holding.ts`). `synod leases` sends single requests. */
import { command } from "../command.ts";
import { CommandError } from "../../program/errors.ts";
import { readInteger } from "../flags.ts";
import { print } from "../../program/output.ts";
import { clientOf, connectionFlags, connectionNotes, explained, line } from "../verbs/client.ts";
import { holdingFlags, holdingNotes, runHolding } from "./holding.ts";
import { consistencyFlags, consistencyForm, consistencyOf } from "../verbs/reads.ts";
import { noteFiltering } from "../verbs/filtered.ts";
import { checkForm, printEach, printResponse, verbsOf } from "../verbs/verbs.ts";

export const lease = command({
  name: "lease",
  about: "run a command while renewing a lease",
  usage: ["-- COMMAND"],
  programAfter: "--",
  flags: holdingFlags,
  notes: `Keys that the command writes with synod kv put --lease "$SYNOD_LEASE" are deleted when it ends.\n${holdingNotes}`,
  run: async (invocation) =>
    runHolding(invocation, {
      acquire: async (synod, options) => synod.lease(options),
      variables: ({ id }) => ({ SYNOD_LEASE: id }),
    }),
});

const forms = [
  "grant [ID] [--ttl SECONDS]",
  `get ID [--keys] ${consistencyForm}`,
  `list ${consistencyForm}`,
  "renew ID",
  "revoke ID",
];

export const leases = command({
  name: "leases",
  about: "grant, show, renew or revoke leases",
  usage: [verbsOf(forms).join("|"), ...forms],
  verbs: verbsOf(forms),
  words: [1, Infinity],
  flags: {
    ttl: { value: "SECONDS", about: "until it ends without a renewal (15)" },
    keys: { about: "also print its keys" },
    ...consistencyFlags,
    json: { about: "grant prints JSON, as the others always do" },
    ...connectionFlags,
  },
  notes: `grant prints the id. revoke deletes the keys of the lease. The exit code is 1 if the lease has ended.\n${connectionNotes}`,
  run: async (invocation) =>
    explained(async () => {
      checkForm("leases", forms, invocation);
      const { values, switches, words } = invocation;
      const [verb, id = ""] = words;
      const synod = clientOf(values);
      if (verb === "list") await noteFiltering(values, "leases");
      if (verb === "list") return printEach(synod.leases(consistencyOf(values)));
      if (verb === "renew") return printResponse(await synod.renewLease(id));
      if (verb === "revoke") return printResponse(await synod.revokeLease(id));
      if (verb === "grant") {
        const granted = await synod.grantLease({ id: words[1], ttl: readInteger("--ttl", values.ttl, 1) });
        print(switches.has("json") ? line(granted) : `${granted.id}\n`);
        return 0;
      }
      const found = await synod.leaseInfo(id, { ...consistencyOf(values), keys: switches.has("keys") });
      if (found === null) throw new CommandError(`the lease ${id} has ended, or was never granted`);
      return printResponse(found);
    }),
});
