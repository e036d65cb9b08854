/** `synod quota`: prints or sets how many bytes a namespace may store. */
import { jsonBody } from "../../client/transport/request.ts";
import { command } from "../command.ts";
import { UsageError } from "../../program/errors.ts";
import { alwaysJson, connectionFlags, connectionNotes, explained, transportOf } from "../verbs/client.ts";
import { printResponse } from "../verbs/verbs.ts";

const units: Readonly<Record<string, number>> = {
  "": 1,
  b: 1,
  kb: 1e3,
  mb: 1e6,
  gb: 1e9,
  kib: 2 ** 10,
  mib: 2 ** 20,
  gib: 2 ** 30,
};

export function readSize(text: string): number {
  const [, number, unit = ""] = /^(\d+(?:\.\d+)?) ?([kmg]i?b|b)?$/.exec(text.trim().toLowerCase()) ?? [];
  const bytes = Math.round(Number(number) * (units[unit] ?? 1));
  if (Number.isSafeInteger(bytes)) return bytes;
  throw new UsageError(`SIZE must be a number of bytes, a size such as 500MB or 2GiB, or "default", not "${text}"`);
}

function requestFor(size: string | undefined) {
  if (size === undefined) return { method: "GET", repeatable: "reads" } as const;
  if (size === "default") return { method: "DELETE", repeatable: "once" } as const;
  return { method: "PUT", repeatable: "once", ...jsonBody({ bytes: readSize(size) }) } as const;
}

export const quota = command({
  name: "quota",
  about: "print the stored bytes of a namespace and their quota, or set the quota",
  usage: ["[SIZE]"],
  words: [0, 1],
  flags: { ...alwaysJson, ...connectionFlags },
  notes: `SIZE is a number of bytes, a size such as 500MB or 2GiB, or "default".
The decisions may take SIZE too. They are counted apart from the other data.
${connectionNotes}`,
  run: async ({ values, words: [size] }) => {
    const request = { path: "/quota", ...requestFor(size) };
    return explained(async () => printResponse((await transportOf(values).send(request)).json));
  },
});
