/**
 * The JSON response to a time request: NTP's timestamps t2 and t3, and how wrong they can be. If the request has a
 * nonce, which is a random value of the client, the response also has a receipt: a signed statement of the time and
 * that nonce.
 */
import { limits } from "../../../src/support/limits.ts";
import { referenceIdOf, referenceIdText } from "../../../src/time/ntp-packet.ts";
import { receiptJson, statementBytes } from "../../../src/time/receipt.ts";
import type { Bindings } from "../../bindings.ts";
import { platformErrorMs, precision, rootDispersionMs, stratum, tickMs } from "./clock-error.ts";
import type { RequestContext } from "../../context.ts";
import { isEphemeral, timeKeyOf } from "./keys.ts";
import type { TimeRequest } from "./request.ts";
import { ownReading, regionReading, type TimeReading } from "./reading.ts";

/** The greatest possible error of a timestamp, in ms. */
const radiusMs = rootDispersionMs + tickMs;

/** The accuracy of every timestamp that the gateway sends, in NTP's terms. */
export const quality = {
  tick_ms: tickMs,
  precision,
  // No leap second is announced.
  leap: 0,
  // Cloudflare's time servers do not spread a leap second over the day ("smear" it). Its hosts are assumed to follow
  // them.
  leap_policy: "platform-no-smear",
  stratum,
  // The delay from the platform's clocks to UTC is unknown. `root_dispersion_ms` includes the error that it causes.
  root_delay_ms: 0,
  root_dispersion_ms: rootDispersionMs,
  radius_ms: radiusMs,
  // The assumed part of the error, which is not measured.
  assumed_error_ms: platformErrorMs,
  // The pause that a client should leave between its requests.
  min_interval_s: limits.time.timeIntervalMs / 1000,
};

/**
 * NTP's reference id names the origin of the time, usually by an IP address. A data centre has none, so its name is
 * used.
 */
export const referenceOf = ({ region, dataCentre }: Pick<TimeReading, "region" | "dataCentre">): number =>
  referenceIdOf(`${region ?? "-"}/${dataCentre}`);

/** Reads the clock of the region that the request names, or else this gateway's. @param t2 when the request arrived. */
export const readRequestedClock = async (
  context: RequestContext,
  { region }: Pick<TimeRequest, "region">,
  t2: number,
): Promise<TimeReading> => (region === null ? ownReading(context, t2) : regionReading(context, region));

export async function timeResponse(context: RequestContext, env: Bindings, request: TimeRequest, arrived: number) {
  // Load the signing key first, so that a missing key fails the request before a clock is read.
  const signer = request.nonce === null ? null : { nonce: request.nonce, key: await timeKeyOf(env) };

  const reading = await readRequestedClock(context, request, arrived);
  const { t2, t3, hop, region, dataCentre } = reading;
  const unsigned = {
    ...(request.t1 === null ? {} : { t1: request.t1 }),
    t2,
    t3,
    ...(hop === undefined ? {} : { hop }),
    ...quality,
    refid: referenceIdText(referenceOf(reading)),
    region,
    dataCentre,
  };
  if (signer === null) return unsigned;

  // `kid` names the signing key. With `previous`, a client links this receipt to an earlier one.
  const { key, nonce } = signer;
  const statement = { kid: key.kid, nonce, previous: request.previous, region, dataCentre, t2, t3, radiusMs };
  const receipt = { ...statement, signature: await key.sign(statementBytes(statement)) };
  // An ephemeral key is a temporary one, which a server without a configured key has made up.
  return { ...unsigned, receipt: receiptJson(receipt), ephemeral: isEphemeral(env) };
}
