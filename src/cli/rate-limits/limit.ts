/** `synod limit`: takes or refunds permits of a rate limit, shows or resets it, or lists the names in use. */
import { command } from "../command.ts";
import { UsageError } from "../../program/errors.ts";
import { readInteger, readNumber } from "../flags.ts";
import { alwaysJson, clientOf, connectionFlags, connectionNotes, explained } from "../verbs/client.ts";
import { checkForm, printEach, printResponse, verbsOf } from "../verbs/verbs.ts";

const forms = [
  "take NAME --limit N --per SECONDS [--cost N]",
  "peek NAME --limit N --per SECONDS [--cost N]",
  "refund NAME [--cost N]",
  "reset NAME",
  "list [PREFIX]",
];

export const limit = command({
  name: "limit",
  about: "take permits of a rate limit, show it, or reset it",
  usage: [verbsOf(forms).join("|"), ...forms],
  verbs: verbsOf(forms),
  words: [1, Infinity],
  flags: {
    limit: { value: "N", about: "the most permits in any interval of --per" },
    per: { value: "SECONDS", about: "the length of that interval" },
    cost: { value: "N", about: "the permits that this call needs, or gives back (1)" },
    ...alwaysJson,
    ...connectionFlags,
  },
  notes: `peek takes no permits. The exit code of take and peek is 1 if the call is refused.\n${connectionNotes}`,
  run: async (invocation) =>
    explained(async () => {
      checkForm("limit", forms, invocation);
      const { values, words } = invocation;
      const [verb, name = ""] = words;
      const synod = clientOf(values);
      if (verb === "list") return printEach(synod.limits({ prefix: name }));
      if (verb === "reset") return printResponse({ reset: await synod.resetLimit(name) });
      const cost = readInteger("--cost", values.cost, 0);
      if (verb === "refund") return printResponse({ refunded: await synod.refundLimit(name, { cost }) });
      const [most, per] = [readInteger("--limit", values.limit, 0), readNumber("--per", values.per)];
      if (most === undefined || per === undefined)
        throw new UsageError("--limit and --per are needed, such as --limit 5 --per 60");
      const options = { limit: most, per, cost };
      const result = await (verb === "take" ? synod.limit(name, options) : synod.peekLimit(name, options));
      return printResponse(result, result.allowed);
    }),
});
