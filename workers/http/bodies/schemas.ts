/**
 * Building blocks for the schemas of requests and responses, and the annotations that `/openapi.json` and the client's
 * types get from them. Annotations never change what a schema accepts. Pure.
 */
import * as v from "valibot";

export type AnySchema = v.GenericSchema<unknown, unknown>;

type Frozen<T> = T extends object ? { readonly [Name in keyof T]: Frozen<T[Name]> } : T;

/** The read-only type of the values that a response schema describes. */
export type Json<Schema extends AnySchema> = Frozen<v.InferOutput<Schema>>;

/** The read-only type of a response object with these fields. */
export type FieldsJson<Entries extends v.ObjectEntries> = Json<v.StrictObjectSchema<Entries, undefined>>;

const annotated = <Schema extends AnySchema>(schema: Schema, metadata: Record<string, unknown>): Schema =>
  v.pipe(schema, v.metadata(metadata)) as unknown as Schema;

/** @param description one sentence without a full stop. */
export const about = <Schema extends AnySchema>(description: string, schema: Schema): Schema =>
  annotated(schema, { description });

/** Makes a schema a component of `/openapi.json`, and a type of the client. Generated clients use the name. */
export const named = <Schema extends AnySchema>(name: string, schema: Schema): Schema =>
  v.pipe(schema, v.title(name)) as unknown as Schema;

/** A field that passes the schema unchecked, and is validated later. @param jsonSchema documents its values. */
export const checkedLater = (jsonSchema: Record<string, unknown>): v.UnknownSchema =>
  annotated(v.unknown(), jsonSchema);

/** A message that marks a schema as a response's. Tests refuse undeclared fields, but clients must accept them. */
export const responseMark = "a field is missing or not declared";

export const fields = <const Entries extends v.ObjectEntries>(entries: Entries) =>
  v.strictObject(entries, responseMark);

export const integer = v.pipe(v.number(), v.integer());
export const seconds = about("A duration in seconds", v.number());
export const timestamp = about("A time in milliseconds since 1970", integer);
export const anyJson = about("Any JSON value", v.unknown());
export const revisionField = about("The revision at which Synod read the data or applied the write", integer);
export const cursorField = about(
  "To get the next page, send this value as `cursor`. It is null on the last page",
  v.nullable(v.string()),
);

/** The schema of the field which says that `field` is base64, because its bytes are not UTF-8 (`bytesField`). */
export const base64Mark = (field: string) =>
  about(
    `Present if \`${field}\` is encoded in base64. Otherwise \`${field}\` is plain text`,
    v.optional(v.literal("base64")),
  );
