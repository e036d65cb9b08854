/** The type of the result of `synod.status`. */
import type { StatusJson } from "./json-types.ts";

/** The same type without `readonly`, so that a program can cast its arrays to its own mutable types. */
type Mutable<Json> = { -readonly [Name in keyof Json]: Mutable<Json[Name]> };

/** The response of `GET /status`. Its fields are explained in docs/reference/metrics.md. */
export type StatusShown = Mutable<StatusJson>;
