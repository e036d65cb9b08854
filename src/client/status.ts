/** The type of the result of `synod.status`. */
import type { StatusJson } from "./json-types.ts";

/** Programs for 0.4.0 cast the fields to their own types, and a readonly array cannot be cast to a mutable one. */
type Mutable<Json> = { -readonly [Name in keyof Json]: Mutable<Json[Name]> };

/** The response of `GET /status`. The manual's page on metrics explains its fields. */
export type StatusShown = Mutable<StatusJson> & Readonly<Record<string, unknown>>;
