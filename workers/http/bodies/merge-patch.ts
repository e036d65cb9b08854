/** Reads the body of a `PATCH` that is a JSON Merge Patch (RFC 7396). The route's handler does the merging. */
import type * as v from "valibot";
import { isPlainRecord } from "../../../src/services/validation.ts";
import { limits } from "../../../src/support/limits.ts";
import { Problem } from "../responses/problems.ts";
import { bodyOf, jsonBody, mediaTypeOf, parsedJson, requireJson, type ParsedJson, type RequestBody } from "./bodies.ts";

const mergePatchType = "application/merge-patch+json";

export const isMergePatch = ({ headers }: Request): boolean => mediaTypeOf(headers) === mergePatchType;

/**
 * The patch's own media type is accepted beside that of JSON.
 * @param partial replaces `schema` for that media type, if `schema` demands fields that the stored object can supply.
 */
export function mergePatchBody<T extends object>(
  schema: v.GenericSchema<unknown, T>,
  partial = schema,
): RequestBody<ParsedJson<T>> {
  const read = async (request: Request): Promise<ParsedJson<T>> => {
    const merges = isMergePatch(request);
    if (!merges) requireJson(request, `${mergePatchType}, application/json`);
    const parsed = parsedJson(merges ? partial : schema, await bodyOf(request, limits.requests.jsonBodyBytes));
    refuseListsForObjects(parsed);
    return parsed;
  };
  return { ...jsonBody(schema), otherJsonType: mergePatchType, read };
}

/** A schema takes an empty list for an object without fields. But in a patch, a list replaces its target. */
function refuseListsForObjects({ sent, value }: ParsedJson<object>): void {
  if (!isPlainRecord(sent)) throw new Problem("invalid-body", "the body: must be an object, not a list");
  const [name] = Object.entries(value).find(([name, read]) => isPlainRecord(read) && Array.isArray(sent[name])) ?? [];
  if (name === undefined) return;
  throw new Problem(
    "invalid-body",
    `${name}: must be an object. Got an empty list: leave out a field that has no value`,
  );
}
