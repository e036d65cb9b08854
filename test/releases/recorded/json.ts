/** JSON as it is received, and reading members of it that may be missing. */
export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [name: string]: Json;
}

export const isObject = (value: Json): value is JsonObject =>
  typeof value === "object" && value !== null && !isList(value);

export const isList = (value: Json): value is readonly Json[] => Array.isArray(value);

export const memberOf = (value: Json, name: string): Json => (isObject(value) ? (value[name] ?? null) : null);

export function listIn(value: Json, name: string): readonly Json[] {
  const member = memberOf(value, name);
  return isList(member) ? member : [];
}

/** Reads a member for use in a later request. If it is missing, that request fails visibly. */
export function numberIn(value: Json, name: string): number {
  const member = memberOf(value, name);
  return typeof member === "number" ? member : -1;
}

export function textIn(value: Json, name: string): string {
  const member = memberOf(value, name);
  return typeof member === "string" ? member : "missing";
}
