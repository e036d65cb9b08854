/** The JSON responses of the routes below `/time`. All stamps are in ms since 1970. */
import * as v from "valibot";
import { about, fields, integer, named } from "../../../http/bodies/schemas.ts";

const [number, text] = [v.number(), v.string()];
const region = v.nullable(text);

const qualityFields = {
  tick_ms: about("The resolution of the clock, in ms. Timestamps are rounded down to a multiple of it", number),
  precision: integer,
  leap: about("NTP's leap indicator. It is 3 if the clock is not synchronised, and otherwise 0", integer),
  leap_policy: text,
  stratum: integer,
  root_delay_ms: number,
  root_dispersion_ms: number,
  radius_ms: about("The largest amount by which a timestamp of this clock can differ from UTC, in ms", number),
  assumed_error_ms: about(
    "The part of `radius_ms` that Synod assumes without measuring it, because Cloudflare publishes no error bound for its clocks",
    number,
  ),
  min_interval_s: about("The shortest interval at which a client should ask for the time, in seconds", number),
};

const receiptSchema = fields({
  kid: text,
  nonce: text,
  previous: v.nullable(text),
  region,
  dataCentre: text,
  t2: number,
  t3: number,
  signature: text,
  radius_ms: number,
});

export const timeSchema = named(
  "Time",
  fields({
    t1: about("The text or number that the request had in `t1`, unchanged", v.optional(v.union([text, number]))),
    t2: about("When the request arrived, in ms since 1970", number),
    t3: about("When Synod created the response, in ms since 1970", number),
    hop: about(
      "Present if the request has `region`. `t1` and `t4` are the times on the clock of Synod's Worker before and after it called that region's clock",
      v.optional(fields({ t1: number, t4: number, region, dataCentre: text })),
    ),
    ...qualityFields,
    refid: text,
    region,
    dataCentre: text,
    receipt: about("A signed statement of the time. Present if the request has `nonce`", v.optional(receiptSchema)),
    ephemeral: about(
      "True if the receipt was signed with a temporary key. A local server creates a new key at each start",
      v.optional(v.boolean()),
    ),
  }),
);

const truechimer = about(
  "Whether this clock agrees with the majority of the regions' clocks. Null if no majority of them agrees",
  v.nullable(v.boolean()),
);

const clockSchema = v.union([
  fields({
    region: text,
    reachable: v.boolean(),
    dataCentre: text,
    t1: about("When Synod's Worker called this region's clock, by the Worker's clock", number),
    t2: about("When the call arrived, by this region's clock", number),
    t3: about("When this region responded, by its clock", number),
    t4: about("When the response reached Synod's Worker, by the Worker's clock", number),
    offset_ms: number,
    delay_ms: number,
    error_bound_ms: number,
    rounds: integer,
    truechimer,
  }),
  fields({ region: text, reachable: v.boolean() }),
]);

export const clocksSchema = named(
  "Clocks",
  fields({
    t1: about("The text that the request had in `t1`, unchanged", v.optional(text)),
    t2: about("When the request arrived at Synod's Worker. Present if the request has `t1`", v.optional(number)),
    t3: about("When Synod's Worker created the response. Present if the request has `t1`", v.optional(number)),
    dataCentre: text,
    region,
    now: number,
    ...qualityFields,
    agreed: about(
      "UTC minus the clock of the Worker that served this request, according to most regions' clocks. The difference lies between `low_ms` and `high_ms`. Null if no majority of the clocks agrees",
      v.nullable(fields({ low_ms: number, high_ms: number, offset_ms: number, radius_ms: number })),
    ),
    refusal: about(
      "The reason why no majority of the regions' clocks agrees. Present if `agreed` is null",
      v.optional(text),
    ),
    truechimer,
    regions: v.array(clockSchema),
  }),
);

export const keySetSchema = named(
  "TimeKeys",
  fields({ keys: v.array(fields({ kid: text, kty: text, crv: text, use: text, x: text })), ephemeral: v.boolean() }),
);
