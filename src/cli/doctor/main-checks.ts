/** The first checks of `synod doctor`: a proposal, a lookup and the time. `--measure` times the same requests. */
import { randomInt } from "node:crypto";
import * as v from "valibot";
import { SynodError } from "../../client/error.ts";
import { bugAdvice, failed, milliseconds, ok, platformAdvice, skipped, warning, type Finding } from "./finding.ts";
import { isUnavailable, leftoverTtl, type DoctorSession } from "./session.ts";

/**
 * A decision can never be deleted, so all runs draw their ids from this many. A run that draws a decided id gets the
 * earlier value. The checks and the measurements have separate ids, so that frequent checks use up only their own.
 */
export const decisionIds = 100_000;

export const drawDecisionPath = (use: "check" | "measure"): string => `/decisions/${use}-${randomInt(decisionIds)}`;

export const decisionSchema = v.object({ value: v.string() });

export async function checkProposal(session: DoctorSession): Promise<Finding> {
  const path = drawDecisionPath("check");
  const values = [`${session.id}-a`, `${session.id}-b`];
  const startedAt = performance.now();
  const [first, second] = await Promise.all(
    values.map(async (value) => (await session.ask(decisionSchema, "PUT", path, value)).value),
  );
  const took = milliseconds(performance.now() - startedAt);
  if (first !== second) return failed("two rivals got different values for one decision", bugAdvice);
  const isNew = values.some((value) => value === first);
  return ok(`two rivals got one value in ${took}${isNew ? "" : ", which an earlier run had proposed"}`);
}

export const servicePath = "/services/doctor";

/** Registers an instance that the clean-up removes. It has no health check, so nobody calls it. @returns its name. */
export async function registerInstance(session: DoctorSession): Promise<string> {
  const name = `${session.id}-lookup`;
  const path = `${servicePath}/${name}`;
  await session.create(path, async () =>
    session.send("PUT", path, { address: "127.0.0.1", port: 80, ttl: leftoverTtl }),
  );
  return name;
}

export async function checkLookup(session: DoctorSession): Promise<Finding> {
  const name = await registerInstance(session);
  const listing = v.object({ instances: v.array(v.object({ instance: v.string() })) });
  const startedAt = performance.now();
  const { instances } = await session.ask(listing, "GET", servicePath);
  const took = milliseconds(performance.now() - startedAt);
  if (instances.some(({ instance }) => instance === name)) return ok(`a registered instance was found in ${took}`);
  return failed("a lookup did not return the instance that was just registered", bugAdvice);
}

/** `offset_ms` is the region's clock minus the gateway's. It is wrong by at most `error_bound_ms`. */
const reading = v.object({
  region: v.string(),
  delay_ms: v.number(),
  offset_ms: v.number(),
  error_bound_ms: v.number(),
});

/** The response of `GET /time/regions`. A region that has not answered has no reading. */
export const clocksSchema = v.object({
  dataCentre: v.string(),
  now: v.number(),
  assumed_error_ms: v.number(),
  regions: v.array(v.union([reading, v.object({ region: v.string() })])),
});

export type Clocks = v.InferOutput<typeof clocksSchema>;

/** The timeout of a request for the time, in ms. The comparison waits 1.5 s for a region that hangs. */
const timeMs = 8_000;

/** Never fails: leases do not depend on the time service, and the check `clock` judges the clocks for them. */
export async function checkTime(session: DoctorSession): Promise<Finding> {
  try {
    const startedAt = performance.now();
    await session.send("GET", "/time", undefined, { timeoutMs: timeMs });
    const took = `the time arrived in ${milliseconds(performance.now() - startedAt)}`;
    const clocks = await session.ask(clocksSchema, "GET", "/time/regions", undefined, { timeoutMs: timeMs });
    const finding = judgeClocks(clocks);
    return { ...finding, detail: `${took}; ${finding.detail}` };
  } catch (error) {
    if (!SynodError.is(error) || isUnavailable(error)) throw error;
    return warning(
      `the time service does not answer (${error.code})`,
      `See the finding on the clock. ${platformAdvice}`,
    );
  }
}

/** Warns if two regions' clocks certainly differ by more than the error that the time service assumes. */
export function judgeClocks({ regions, assumed_error_ms: assumedMs }: Clocks): Finding {
  const readings = regions.filter((one) => "offset_ms" in one);
  if (readings.length < 2) return skipped("fewer than two clocks answer");
  const disagreements = readings.flatMap((ahead) =>
    readings.flatMap((behind) => {
      const leadMs = ahead.offset_ms - behind.offset_ms;
      const errorMs = ahead.error_bound_ms + behind.error_bound_ms;
      if (leadMs - errorMs <= assumedMs) return [];
      return [`${ahead.region} is ${Math.round(leadMs)} ± ${milliseconds(errorMs)} ahead of ${behind.region}`];
    }),
  );
  if (disagreements.length === 0) return ok(`the regions agree within ${assumedMs} ms, as far as round trips show`);
  return warning(
    `the clocks differ by more than ${assumedMs} ms: ${disagreements.join(", ")}`,
    "The bounds of /time can then miss the true time. Compare the clocks with `synod time --regions`, and report a wrong one to Cloudflare.",
  );
}
