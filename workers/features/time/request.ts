/** A request for the time, read from a query, a JSON body or a socket's message. All three have the same fields. */
import * as v from "valibot";
import { limits } from "../../../src/support/limits.ts";
import { isNonce, isReceiptHash } from "../../../src/time/receipt.ts";
import type { Config, LocationHint } from "../../config.ts";
import { faultText, readBy } from "../../http/bodies/field-faults.ts";
import { named } from "../../http/bodies/schemas.ts";
import { textParameter, type Parameter } from "../../http/routing/parameters.ts";
import { Problem } from "../../http/responses/problems.ts";
import type { Query } from "../../http/routing/query.ts";

export interface TimeRequest {
  /** The client's own timestamp. It is returned unchanged. */
  readonly t1: string | number | null;
  /** The region whose clock is read. Null: this gateway's own clock. */
  readonly region: LocationHint | null;
  /** A value that the client chose. If present, the response has a signed receipt that contains it. */
  readonly nonce: string | null;
  /** The hash of the previous receipt, which the new one follows. */
  readonly previous: string | null;
}

export const stampParameter = textParameter(
  "t1",
  "A text that the response returns unchanged, usually the time at which the client sent the request",
  limits.gateway.stampCharacters,
);
export const regionParameter = textParameter(
  "region",
  "The region whose clock to read. Without it, Synod reads the clock of the Worker that receives the request",
  limits.gateway.queryCharacters,
);
const nonceParameter = textParameter(
  "nonce",
  "A random text of 1 to 128 letters, digits, `-` and `_`. The response then has a `receipt`, which signs this text together with the time",
  limits.gateway.queryCharacters,
);
const previousParameter = textParameter(
  "previous",
  "The SHA-256 hash of an earlier receipt, in hexadecimal. The new receipt contains the hash, which proves that it was made later. Requires `nonce`",
  limits.gateway.queryCharacters,
);

export const requestParameters: readonly Parameter<unknown>[] = [
  stampParameter,
  regionParameter,
  nonceParameter,
  previousParameter,
];

/** Refuses arrays, because Valibot would accept one as an object without fields. */
const noList = v.check((value) => !Array.isArray(value), "must be an object");

/** A larger number may lose digits in JSON, so it could not be returned unchanged. */
const exactNumber = v.pipe(v.number(), v.minValue(Number.MIN_SAFE_INTEGER), v.maxValue(Number.MAX_SAFE_INTEGER));

const fieldsSchema = named(
  "TimeRequest",
  v.strictObject({
    t1: v.optional(v.union([v.pipe(v.string(), v.maxLength(limits.gateway.stampCharacters)), exactNumber])),
    region: v.optional(v.string()),
    nonce: v.optional(v.string()),
    previous: v.optional(v.string()),
  }),
);

export const requestSchema = v.pipe(v.unknown(), noList, fieldsSchema);

type RequestFields = Readonly<Partial<v.InferOutput<typeof fieldsSchema>>>;

/** Reads a parsed JSON text. @throws {Problem} for unknown fields and for fields of a wrong type. */
export function readRequest(value: unknown): RequestFields {
  const read = readBy(requestSchema, value);
  if (read.ok) return read.value;
  throw new Problem("invalid-body", faultText(read.fault, "the question"));
}

export function requestOf({ t1, region, nonce, previous }: RequestFields, config: Config): TimeRequest {
  if (nonce !== undefined && !isNonce(nonce)) {
    throw new Problem("invalid-query", "nonce must have 1 to 128 letters, digits, hyphens or underscores");
  }
  if (previous !== undefined && !isReceiptHash(previous)) {
    throw new Problem("invalid-query", "previous must be a SHA-256 in 64 lower-case hexadecimal digits");
  }
  if (previous !== undefined && nonce === undefined) {
    throw new Problem("invalid-query", "previous requires a nonce");
  }
  return {
    t1: t1 ?? null,
    region: region === undefined ? null : regionIn(config, region),
    nonce: nonce ?? null,
    previous: previous ?? null,
  };
}

function regionIn(config: Config, name: string): LocationHint {
  const region = config.regions.find((one) => one === name.toLowerCase());
  if (region !== undefined) return region;
  throw new Problem("unknown-region", `region must be one of ${config.regions.join(", ")}`);
}

export function requestInQuery(query: Query, config: Config): TimeRequest {
  const text = (parameter: Parameter<string>): string | undefined => query.get(parameter) ?? undefined;
  const [t1, region] = [text(stampParameter), text(regionParameter)];
  return requestOf({ t1, region, nonce: text(nonceParameter), previous: text(previousParameter) }, config);
}
