/** The JSON of a namespace's set of regions, in `/status` and `/regions`. */
import * as v from "valibot";
import { about, fields, integer, named } from "../../../http/bodies/schemas.ts";

export const regionsSchema = v.array(v.string());

export const setFields = {
  epoch: about(
    "A number that starts at 0, and grows by 1 with each change of the regions, or by 2 if the change replaces an unfinished one. A recovery from a lost majority adds 1,000,000. Null if nothing was ever written in the namespace",
    v.nullable(integer),
  ),
  regions: about(
    "The regions that store the namespace. Each has an acceptor, which votes on writes, and a replica, which holds a copy of the data",
    regionsSchema,
  ),
  lost: about(
    "The regions that can no longer vote on writes, because their acceptor has lost its data or is retired",
    regionsSchema,
  ),
  silent: about("The regions whose acceptor did not respond to this request", regionsSchema),
  change: about(
    "The change of regions that is in progress, or null. `from` lists the old regions. `waitingFor` lists the new regions that are still copying votes from the old ones",
    v.nullable(fields({ from: regionsSchema, waitingFor: regionsSchema })),
  ),
};

export const setSchema = named("RegionSet", fields(setFields));

export const setExample = { epoch: null, regions: ["wnam", "enam", "weur"], lost: [], silent: [], change: null };
