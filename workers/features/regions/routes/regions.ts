/** `GET /regions` and `POST /regions`: the regions of a namespace, and their change. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { randomIdentity } from "../../../../src/support/random.ts";
import { regionsOf } from "../../../../src/paxos/change/task.ts";
import { describeWrongRegions } from "../../../../src/paxos/unlisted-regions.ts";
import { isLocationHint, listsOf, locationHints } from "../../../config.ts";
import { jsonBody } from "../../../http/bodies/bodies.ts";
import { wholeSchema } from "../../../http/bodies/fields.ts";
import { about, fields, integer, named } from "../../../http/bodies/schemas.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { findSet } from "../../decisions/acceptor-set/acceptors.ts";
import { changeRegions } from "../change.ts";
import { highestRevision } from "../replicas.ts";
import { setToJson, survey } from "../survey.ts";
import { regionsSchema, setExample, setFields } from "./schemas.ts";

const lookupCodes = ["no-quorum", "wrong-regions", "founding-conflict"] as const;
const noStore = { "cache-control": "no-store" };
const revisionSchema = about("The highest revision among the regions that responded", integer);

const showRoute = route({
  id: "getRegions",
  method: "GET",
  path: "/regions",
  about: "show the regions that store the namespace",
  permission: needs("namespace", "operator:regions"),
  responses: {
    200: {
      about: "The current regions and their state",
      json: named(
        "Regions",
        fields({
          ...setFields,
          unreachable: about(
            "The regions in which a call to the acceptor has failed outright instead of timing out. Absent if there are none",
            v.optional(regionsSchema),
          ),
          configured: about(
            "The lists of regions in the variable `SYNOD_REGIONS`, newest first",
            v.array(regionsSchema),
          ),
          revision: revisionSchema,
        }),
      ),
    },
  },
  problems: lookupCodes,
  example: { url: "/regions", status: 200, response: { ...setExample, configured: [setExample.regions], revision: 1 } },
});

const progressSchema = named(
  "RegionChange",
  fields({
    state: about(
      "While the state is `loading`, the new regions copy the data, and the old regions are still in charge. While it is `inheriting`, the new regions have taken over, but are still copying. Repeat the request until the state is `done`",
      v.picklist(["loading", "inheriting", "done"]),
    ),
    epoch: about("The namespace's current epoch, a number that grows with each change of the regions", integer),
    regions: about(
      "The namespace's current regions. While `state` is `loading`, these are still the old regions",
      regionsSchema,
    ),
    waitingFor: about("The regions that have not finished copying", regionsSchema),
    warnings: v.exactOptional(
      about(
        "Present if a region has repeatedly failed to copy the data, or if a damaged row stops the change",
        v.array(v.string()),
      ),
    ),
    revision: revisionSchema,
  }),
);

const changeRoute = route({
  id: "changeRegions",
  method: "POST",
  path: "/regions",
  about:
    "move the namespace to other regions. Synod replaces all acceptors (the Durable Objects that vote on writes), so naming the same regions again repairs a lost acceptor",
  permission: needs("namespace", "operator:regions"),
  body: jsonBody(
    v.strictObject({
      regions: about(
        "The three or five regions that are to store the namespace",
        v.pipe(v.array(v.pipe(v.string(), v.maxLength(32))), v.maxLength(32)),
      ),
      epoch: about(
        "The current `epoch` from `GET /regions`. If another change has happened since, the request fails with `regions-changed`",
        wholeSchema(0),
      ),
      id: about(
        "An id that you choose for this change, with 8 to 13 digits and lower-case letters. Send the same id when you repeat the request, so that Synod does not mistake your change for another client's",
        v.optional(v.pipe(v.string(), v.regex(/^[0-9a-z]{8,13}$/, "must have 8 to 13 digits and lower-case letters"))),
      ),
      allowSharedDataCentre: about(
        "With `true`, Synod accepts the change even if Cloudflare places two of the new acceptors in one data centre. An outage of that data centre then stops both",
        v.optional(v.boolean(), false),
      ),
      skipDamaged: about(
        "With `true`, the change also passes a decision that is damaged in one region and lost in another. It keeps its value only if a further region has it",
        v.optional(v.boolean(), false),
      ),
    }),
  ),
  responses: {
    200: { about: "The change is complete", json: progressSchema },
    202: {
      about:
        "The change is still in progress. Repeat the request with the same `id`, also if no response arrives. One request can take 20 s",
      json: progressSchema,
    },
  },
  problems: [...lookupCodes, "unknown-region", "regions-refused", "regions-changed"],
  example: {
    after: ["putKey"],
    url: "/regions",
    body: { regions: ["wnam", "enam", "eeur"], epoch: 0, id: "k3v9x0q2" },
    status: 200,
    response: { state: "done", epoch: 1, regions: ["eeur", "enam", "wnam"], waitingFor: [], revision: 2 },
  },
});

export const regionRoutes: readonly Served[] = [served(showRoute, show), served(changeRoute, change)];

async function show({ context }: Call<typeof showRoute>): Responds<typeof showRoute> {
  // `findSet` throws if too few acceptors answer, so that an outage does not make the namespace look unused.
  const known = await findSet(context, "lookup", context.now() + limits.log.callMs);
  const [found] = await survey(context, async () => Promise.resolve());
  if (known === null && found.wrongList !== undefined)
    throw new Problem("wrong-regions", describeWrongRegions(found.wrongList));
  const set = setToJson({ ...found, set: found.set ?? known?.current ?? null });
  const revision = highestRevision(found.replicas);
  const unreachable = found.unreachable.length > 0 && { unreachable: found.unreachable };
  return jsonResponse({ ...set, ...unreachable, configured: listsOf(context.config), revision }, 200, noStore);
}

async function change({ body, context }: Call<typeof changeRoute>): Responds<typeof changeRoute> {
  const { regions: given, id = randomIdentity(context.random).slice(0, 8), ...rest } = body.value;
  const regions = given.map((region) => region.toLowerCase());
  checkRegions(regions);
  const { state, set, waitingFor, revision, warnings = [] } = await changeRegions(context, { regions, id, ...rest });
  const json = {
    state,
    epoch: set.epoch,
    regions: regionsOf(set),
    waitingFor,
    revision,
    ...(warnings.length > 0 && { warnings }),
  };
  return state === "done" ? jsonResponse(json, 200, noStore) : jsonResponse(json, 202, noStore);
}

function checkRegions(regions: readonly string[]): void {
  const unknown = regions.find((region) => !isLocationHint(region));
  if (unknown !== undefined) {
    throw new Problem(
      "unknown-region",
      `${JSON.stringify(unknown)} is no region: choose from ${locationHints.join(", ")}`,
    );
  }
  const twice = regions.find((region, at) => regions.indexOf(region) !== at);
  if (twice !== undefined) throw new Problem("invalid-body", `regions: ${twice} is named twice`);
  if (regions.length !== 3 && regions.length !== 5) {
    throw new Problem("invalid-body", `regions: a namespace has 3 or 5 regions, not ${regions.length}`);
  }
}
