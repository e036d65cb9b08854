/** The schemas of instances and checks in responses. `service-json.ts` encodes them. */
import * as v from "valibot";
import { about, fields, integer, named, revisionField, seconds } from "../../../http/bodies/schemas.ts";

export const statusSchema = named("CheckStatus", v.picklist(["passing", "warning", "critical"]));

const texts = v.record(v.string(), v.string());
const [text, time, count] = [v.optional(v.string()), v.optional(seconds), v.optional(integer)];

const definitionFields = {
  id: v.string(),
  kind: v.picklist(["ttl", "http", "tcp", "grpc", "command", "alias", "plain"]),
  name: about("The display name of the check. Missing if it equals `id`", text),
  notes: about("The description that was registered with the check", text),
  deregisterAfter: about("Synod removes the instance when this check has been critical for this many seconds", time),
  ttl: about("The check becomes critical if no status is reported for this many seconds", v.optional(v.number())),
  url: text,
  method: text,
  headers: v.optional(texts),
  body: text,
  followsRedirects: about("True if an `http` check follows redirects", v.optional(v.boolean())),
  skipVerify: about("True if the check does not verify the server's TLS certificate", v.optional(v.boolean())),
  host: text,
  port: count,
  service: about("The gRPC service that a `grpc` check asks about. Empty for the whole server", text),
  tls: about("Whether a `grpc` check connects with TLS", v.optional(v.boolean())),
  args: about("The program that a `command` check runs, followed by its arguments", v.optional(v.array(v.string()))),
  interval: about("The time between two runs of the check, in seconds", time),
  timeout: about("How long one run of the check may take, in seconds", time),
  successBeforePassing: about(
    "How many runs in a row must succeed before a critical check stops being critical",
    count,
  ),
  failuresBeforeCritical: about("How many runs in a row must fail before the check becomes critical", count),
  node: about("The node (host) of an `alias` check's target. Missing for the default node, `synod`", text),
  instance: about(
    "The instance whose status an `alias` check copies. Missing if the check copies the status of a node",
    text,
  ),
};

export const checkFields = {
  ...definitionFields,
  status: statusSchema,
  output: about("The text that explains the status, such as an error message", v.string()),
};
const checkSchema = named("Check", fields(checkFields));

const recordFields = {
  address: about(
    "The IP address or host name of the instance. If the instance was registered through Consul's API, the address can be any text",
    v.string(),
  ),
  port: integer,
  protocol: v.picklist(["tcp", "udp"]),
  tags: v.array(v.string()),
  meta: about("The names and values that were registered as the instance's metadata", texts),
  weights: about(
    "The instance's weight in lookups with the order `weighted`, while its status is `passing` and while it is `warning`",
    fields({ passing: integer, warning: integer }),
  ),
  ttl: about(
    "The instance expires if it is not renewed for this many seconds. Missing if the instance needs no renewals",
    time,
  ),
  region: v.string(),
};

export const instanceAddressFields = { service: v.string(), instance: v.string() };

export const registeredSchema = named(
  "Registered",
  fields({
    ...instanceAddressFields,
    ...recordFields,
    checks: v.array(fields(definitionFields)),
    owner: v.exactOptional(about("The id in the header `Synod-Registration`, if the request had one", v.string())),
    revision: revisionField,
    renewed: about(
      "True if the instance was already registered with the same fields, so the request has only renewed it",
      v.boolean(),
    ),
  }),
);

export const instanceFields = {
  instance: v.string(),
  node: about(
    "The node (host) on which the instance was registered through Consul's API. Missing for the default node, `synod`",
    text,
  ),
  ...recordFields,
  status: statusSchema,
  suspect: about(
    "True if the instance has missed its renewal at the same time as most instances of its region. The cause may be a network fault, so Synod keeps the instance for a while, although it may be dead",
    v.boolean(),
  ),
  checks: v.array(checkSchema),
  nodeChecks: about(
    "The health checks of the instance's node (host), if it has any. The instance's `status` is the worst status in `checks` and `nodeChecks`",
    v.optional(v.array(checkSchema)),
  ),
  createRevision: about("The revision at which the instance was registered", integer),
  modRevision: about("The revision at which the instance's registration last changed", integer),
};

export const indexField = about(
  "The revision of the last change that can have affected this response. To wait until a service changes, call `GET /services/{service}` again with the `index` from its previous response",
  integer,
);

export const lookupFields = {
  service: v.string(),
  instances: v.array(named("Instance", fields(instanceFields))),
  index: indexField,
  revision: revisionField,
};
