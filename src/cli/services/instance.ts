/** `synod instance` shows and changes one instance of a service. */
import type { InstanceFoundJson } from "../../client/json-types.ts";
import { instancePath } from "../../client/services/registration.ts";
import { exchange } from "../../client/transport/resource.ts";
import { CommandError, UsageError } from "../../program/errors.ts";
import { parseJson } from "../../support/json/json-shape.ts";
import { command, type Invocation } from "../command.ts";
import { readChoice, readInteger, readList } from "../flags.ts";
import { alwaysJson, clientOf, connectionFlags, connectionNotes, explained, transportOf } from "../verbs/client.ts";
import { jsonIn, readText } from "../verbs/json-input.ts";
import { checkForm, printResponse, verbsOf } from "../verbs/verbs.ts";
import { readMeta } from "./services.ts";

const statuses = ["passing", "warning", "critical"] as const;

const forms = [
  "get SERVICE ID",
  "put SERVICE ID [FILE]",
  "set SERVICE ID [FIELDS] [--weight N] [--tags A,B] [--meta NAME=VALUE,...]",
  "delete SERVICE ID",
  "disable SERVICE ID [REASON]",
  "enable SERVICE ID",
  "report SERVICE ID CHECK STATUS [OUTPUT]",
];

const flags = {
  weight: { value: "N", about: "the instance's share of calls while it is passing. With 0, it is a standby" },
  tags: { value: "A,B", list: true, about: "replace all tags" },
  meta: { value: "NAME=VALUE,...", list: true, about: "set these names of the metadata, and keep the others" },
  ...alwaysJson,
  ...connectionFlags,
};

export const instance = command({
  name: "instance",
  about: "register, show or change an instance of a service",
  usage: ["get|put|set|delete|...", ...forms],
  verbs: verbsOf(forms),
  words: [1, Infinity],
  flags,
  notes: `put registers or renews. It replaces all fields, also those that set has changed.
FILE, or standard input, has the output of get, or JSON such as:

  {"address":"10.0.0.5","port":8080,"ttl":60}

set keeps the fields that it does not name. FIELDS is JSON, as for PATCH /services/SERVICE/ID:

  {"weights":{"warning":0},"meta":{"canary":null},"tags":[]}

disable and enable start and end a maintenance. report sets a ttl or plain check to passing, warning or critical.
The exit code is 1 if the instance is not registered.
${connectionNotes}`,
  run: async (invocation) =>
    explained(async () => {
      checkForm("instance", forms, invocation);
      const { values, words } = invocation;
      const [verb, name = "", id = "", ...rest] = words;
      if (verb === "put") {
        const path = instancePath(name, id);
        const transport = transportOf(values, "always");
        const body = registrationIn(await readText(rest[0] ?? "-"));
        const content = { headers: { "content-type": "application/json" }, body };
        return printResponse((await transport.send({ method: "PUT", path, ...content, repeatable: "once" })).json);
      }
      if (verb === "set") {
        const [path, patch] = [instancePath(name, id), patchOf(rest[0], values)];
        return printResponse((await exchange(transportOf(values, "always"), "PATCH", path, patch, {})).json);
      }
      const service = clientOf(values, verb === "get" ? "never" : "always").service(name);
      if (verb === "delete") return (await service.deregister(id)) ? 0 : 1;
      if (verb === "get") {
        const found = await service.instance(id);
        if (found === null) throw new CommandError(`the instance ${id} of ${name} is not registered`);
        return printResponse(found);
      }
      if (verb === "report") {
        const [check = "", text, output] = rest;
        await service.report(id, check, { status: readChoice("STATUS", text, statuses) ?? "critical", output });
      } else await service.maintenance(id, verb === "enable" ? null : (rest[0] ?? ""));
      return 0;
    }),
});

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value);

function patchOf(json: string | undefined, values: Invocation<keyof typeof flags>["values"]): object {
  const given = jsonIn("FIELDS", json ?? "{}");
  if (!isObject(given)) throw new UsageError(`FIELDS must be a JSON object, as '{"port":8081}'`);
  const passing = readInteger("--weight", values.weight);
  const tags = readList("--tags", values.tags);
  const meta = readMeta(values.meta);
  const objectIn = (field: string): object => {
    const { [field]: value = {} } = given;
    if (isObject(value)) return value;
    throw new UsageError(`beside a flag for it, ${field} in FIELDS must be an object`);
  };
  const patch = {
    ...given,
    ...(passing !== undefined && { weights: { ...objectIn("weights"), passing } }),
    ...(tags !== undefined && { tags }),
    ...(meta !== undefined && { meta: { ...objectIn("meta"), ...meta } }),
  };
  if (Object.keys(patch).length === 0) throw new UsageError("set needs a field, as --weight 5");
  return patch;
}

/** The fields that `get` prints beside those of the registration. */
const shownFields = "service instance status suspect nodeChecks createRevision modRevision index revision".split(" ");

const without = (object: object, names: readonly string[]): object =>
  Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)));

/** Takes the registration from the output of `get`. Other text stays, so that the server's error can name a line. */
function registrationIn(text: string): string {
  const found = parseJson(text);
  if (!isObject(found) || !("modRevision" in found)) return text;
  const { checks = [] } = found as Partial<InstanceFoundJson>;
  if (!Array.isArray(checks) || !checks.every(isObject)) return text;

  // A maintenance is shown as a check. A check that a host runs is shown with the ttl of its results.
  const registered = checks
    .filter(({ id }) => !String(id).startsWith("_service_maintenance:"))
    .map((check) => without(check, ["status", "output", ...(check["kind"] === "ttl" ? [] : ["ttl"])]));
  return JSON.stringify({ ...without(found, shownFields), checks: registered });
}
