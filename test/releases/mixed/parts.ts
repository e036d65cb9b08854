/**
 * Names the parts of a gateway's messages to replicas: those that the product's tables allow, and those of one message.
 *
 * A part is a kind, a field or one choice of a field. Its name is its path, such as `write.jobs.run.start`,
 * `read.query.instances.lookup.tags` or `read.query.instances.lookup.health=passing`.
 */
import type { Operation } from "../../../src/store/shared/command.ts";
import { restoreCommands } from "../../../src/store/restore/command.ts";
import { decodeClientRequest, requestSchema } from "../../../src/wire/client-codec.ts";
import { queryCodec, queryTable } from "../../../src/wire/query-table.ts";
import { isObject, listIn, memberOf, type Json } from "../recorded/json.ts";
import { commandFields, jobFields, operationFields, queueFields, runFields, scheduleFields } from "./fields.ts";

/** The members of a valibot schema that lead to further parts. */
interface Schema {
  readonly type: string;
  readonly entries?: Readonly<Record<string, Schema>>;
  readonly options?: readonly (Schema | string)[];
  readonly wrapped?: Schema;
  readonly literal?: unknown;
}

/** By the type of a command: an object whose keys are its fields. */
type CommandTable = Readonly<Record<string, object>>;

/** The tables of the commands that are inside another command, by the part that contains them. */
const innerTables: Readonly<Record<string, CommandTable>> = {
  "write.restore": Object.fromEntries(Object.keys(restoreCommands).map((type) => [type, {}])),
  "write.jobs": jobFields,
  "write.jobs.queue": queueFields,
  "write.jobs.run": runFields,
  "write.jobs.schedule": scheduleFields,
};

const below = (path: string, name: string): string => (path === "" ? name : `${path}.${name}`);

export const allParts = (): readonly string[] => [
  ...partsOfSchema(requestSchema, ""),
  ...Object.keys(commandFields).map((name) => below("command", name)),
  ...partsOfTable(operationFields, "write"),
];

function partsOfSchema(schema: Schema, path: string): readonly string[] {
  if (schema === queryCodec.schema)
    return Object.values(queryTable).flatMap((kind) => partsOfSchema(kind.schema, path));
  if (schema.wrapped !== undefined) return partsOfSchema(schema.wrapped, path);
  if (schema.options !== undefined) {
    return schema.options.flatMap((one) => (typeof one === "string" ? [`${path}=${one}`] : partsOfSchema(one, path)));
  }
  if (schema.entries === undefined) return [];

  const { type, ...fields } = schema.entries;
  const own = type === undefined ? path : below(path, String(type.literal));
  const inner = Object.entries(fields).flatMap(([name, field]) => [
    below(own, name),
    ...partsOfSchema(field, below(own, name)),
  ]);
  return type === undefined ? inner : [own, ...inner];
}

function partsOfTable(table: CommandTable, path: string): readonly string[] {
  return Object.entries(table).flatMap(([type, fields]) => {
    const own = below(path, type);
    const inner = innerTables[own];
    if (inner !== undefined) return [own, ...partsOfTable(inner, own)];

    // Without this check, the kinds of a new inner table would escape the test.
    if ("command" in fields) throw new Error(`list the table of ${own} in innerTables`);
    return [own, ...Object.keys(fields).map((name) => below(own, name))];
  });
}

/** @param message as the gateway has sent it. */
export function partsOfMessage(message: string): readonly string[] {
  const decoded = decodeClientRequest(message);
  if (!decoded.ok) throw new Error(`the current version cannot decode ${message.slice(0, 1000)}`);

  const body = memberOf(JSON.parse(message) as Json, "body");
  const plainParts = [body, ...listIn(body, "requests")].flatMap((request) => partsOfJson(request, ""));

  const requests = decoded.body.type === "batch" ? decoded.body.requests : [decoded.body];
  const commandParts = requests.flatMap((request) => {
    const write = request.type === "claim" ? request.write : request;
    if (write.type !== "write") return [];
    const around = Object.entries(write).filter(([, value]) => value !== undefined);
    return [...around.map(([name]) => below("command", name)), ...partsOfCommand(write.operation, "write")];
  });

  return [...plainParts, ...commandParts];
}

function partsOfJson(value: Json, path: string): readonly string[] {
  if (typeof value === "string") return [`${path}=${value.slice(0, 100)}`];
  if (!isObject(value)) return [];

  const { type, ...fields } = value;
  const own = typeof type === "string" ? below(path, type) : path;
  const inner = Object.entries(fields).flatMap(([name, field]) => [
    below(own, name),
    ...partsOfJson(field, below(own, name)),
  ]);
  return [own, ...inner];
}

function partsOfCommand(command: Operation | { readonly type: string }, path: string): readonly string[] {
  const own = below(path, command.type);
  if ("command" in command) return [own, ...partsOfCommand(command.command, own)];

  const present = Object.entries(command).filter(([, value]) => value !== undefined);
  return [own, ...present.map(([name]) => below(own, name))];
}
