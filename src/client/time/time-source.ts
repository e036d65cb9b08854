/**
 * A time source over HTTP: `GET /time`, optionally for one region. Takes the stamps as close to the network as
 * possible: before the request, and when the head of the answer has arrived.
 */
import * as v from "valibot";
import { randomIdentity, type Random } from "../../support/random.ts";
import type { Answer, TimeFailure } from "../../time/answer.ts";
import { leapUnsynchronised } from "../../time/leap.ts";
import { redirectAdvice } from "../errors/intermediaries.ts";
import { routeAt, shownUrl } from "../transport/address.ts";
import { Lifetime, limited } from "../lifetime/limited.ts";
import { TimeNonce } from "./time-nonce.ts";
import { checkArgument, is, knownOptions } from "../arguments/options.ts";

/** The result of one request to a time source: the source's response, or the reason why the request failed. */
export type PollResult = { readonly type: "answer"; readonly answer: Answer } | TimeFailure;

/** Another name for `PollResult`. */
export type Asked = PollResult;

/** A server from which a `SynodClock` reads the time. */
export interface TimeSource {
  /** The name of the source, which must be unique among the sources of a clock. */
  readonly name: string;
  /**
   * Requests the time once. The function must not reject: it returns a `TimeFailure` instead. Call `base` just before
   * you send the request and just after the response arrives, and return the two values as `t1` and `t4` of the
   * `Answer`. `signal` aborts when the request times out or the clock is stopped.
   */
  readonly ask: (base: () => number, signal: AbortSignal) => Promise<PollResult>;
}

/** The parts of the global `fetch` that a time source uses. */
export type Fetch = (
  url: string,
  options: { readonly signal: AbortSignal },
) => Promise<{
  readonly status: number;
  readonly headers: { readonly get: (name: string) => string | null };
  readonly json: () => Promise<unknown>;
}>;

const amount = v.pipe(v.number(), v.finite(), v.minValue(0));
const replySchema = v.object({
  t1: v.string(),
  t2: v.pipe(v.number(), v.finite()),
  t3: v.pipe(v.number(), v.finite()),
  tick_ms: amount,
  leap: v.picklist([0, 1, 2, 3]),
  stratum: v.pipe(v.number(), v.integer()),
  root_delay_ms: amount,
  root_dispersion_ms: amount,
});
const problemSchema = v.object({ leap: v.optional(v.number()), code: v.optional(v.string()) });
const detailSchema = v.object({ detail: v.string() });
const regionsSchema = v.object({ regions: v.array(v.object({ region: v.string() })) });

const lost: TimeFailure = { type: "lost" };
const malformed: TimeFailure = { type: "refused", reason: "malformed" };
const unsynchronised: TimeFailure = { type: "refused", reason: "unsynchronised" };

export interface HttpTimeSourceOptions {
  /** The address of Synod, such as `https://synod.example`. */
  readonly url: string;
  /**
   * The region whose clock the source reads, such as `weur`. `regionsAt` lists the regions. Default: the clock of
   * the Cloudflare server that receives the request.
   */
  readonly region?: string;
  /**
   * The function that sends the requests. Pass the global `fetch`. If Synod requires an API token, pass a function that
   * calls `fetch` with the header `Authorization: Bearer <token>`.
   */
  readonly fetch: Fetch;
  /**
   * Pass `usualPlatform().random`. The source sends a random value with each request, and accepts only a response that
   * repeats that value.
   */
  readonly random: Random;
}

/** Creates a time source for a `SynodClock`. The source reads one of Synod's clocks with `GET /time`. */
export function httpTimeSource(given: HttpTimeSourceOptions): TimeSource {
  const rules = { url: is.string, region: is.string, fetch: is.function, random: is.object };
  const { url, region, fetch, random } = knownOptions("httpTimeSource", given, rules, "url", "fetch", "random");
  const nonce = new TimeNonce(() => randomIdentity(random));

  const poll: TimeSource["ask"] = async (base, signal) => {
    const sent = nonce.value;
    const address = routeAt(url, "/time");
    address.searchParams.set("t1", sent);
    if (region !== undefined) address.searchParams.set("region", region);
    const t1 = base();
    const response = await fetch(address.href, { signal });
    const t4 = base();
    if (response.status !== 200) return failureOf(response);
    const reply = v.safeParse(replySchema, await response.json());
    signal.throwIfAborted();
    // A wrong nonce marks the response to another request, which RFC 5905 calls bogus.
    if (!reply.success || reply.output.t1 !== sent) return malformed;
    if (nonce.isReplayed(reply.output.t3)) return poll(base, signal);
    return { type: "answer", answer: answerOf(reply.output, t1, t4) };
  };

  return {
    name: region ?? shownUrl(url),
    ask: oneAtATime(poll, () => nonce.renew()),
  };
}

/**
 * Starts each poll after the previous one. A concurrent request would need its own connection and preflight, which
 * delay it in one direction only, and so shift the estimate. Polls that wait behind a failed one share its failure.
 */
function oneAtATime(poll: TimeSource["ask"], onFailure: () => void): TimeSource["ask"] {
  const unlimited = { lifetime: new Lifetime() };
  let newest: Promise<PollResult> | null = null;
  return async (base, signal) => {
    const previous = newest;
    const own = limited({ ...unlimited, signal }, async (aborted) => {
      const earlier = await previous;
      return earlier === null || earlier.type === "answer" ? poll(base, aborted) : earlier;
    }).catch(() => lost);
    newest = own;
    const result = await own;
    if (newest === own) newest = null;
    if (result.type !== "answer") onFailure();
    return result;
  };
}

function answerOf(reply: v.InferOutput<typeof replySchema>, t1: number, t4: number): Answer {
  const { t2, t3, leap, stratum, tick_ms: tickMs } = reply;
  const { root_delay_ms: rootDelayMs, root_dispersion_ms: rootDispersionMs } = reply;
  return { t1, t2, t3, t4, tickMs, leap, stratum, rootDelayMs, rootDispersionMs };
}

async function failureOf(response: Awaited<ReturnType<Fetch>>): Promise<TimeFailure> {
  switch (response.status) {
    case 429: {
      const seconds = Number(response.headers.get("retry-after"));
      return { type: "rate", retryAfterMs: seconds > 0 && Number.isFinite(seconds) ? seconds * 1000 : 0 };
    }
    case 401:
    case 403:
      return { type: "denied" };
    case 503: {
      const problem = v.safeParse(problemSchema, await response.json());
      const says = problem.success && problem.output;
      if (says === false) return lost;
      return says.leap === leapUnsynchronised || says.code === "clock-unsynchronised" ? unsynchronised : lost;
    }
    default:
      return lost;
  }
}

/**
 * Lists the regions of the Synod at `url`. Create one `httpTimeSource` for each of these regions.
 * @throws {Error} If the response is not a list of regions. The message has the HTTP status, and the cause that Synod
 * has stated.
 */
export async function regionsAt(url: string, fetch: Fetch, signal: AbortSignal): Promise<readonly string[]> {
  checkArgument("regionsAt: the address", url, is.string);
  checkArgument("regionsAt: fetch", fetch, is.function);
  if (signal !== undefined) checkArgument("regionsAt: the signal", signal, is.signal);
  const response = await fetch(routeAt(url, "/time/regions").href, { signal });
  const json = await response.json().catch(() => signal.throwIfAborted());
  const reply = v.safeParse(regionsSchema, json);
  if (reply.success) return reply.output.regions.map(({ region }) => region);
  const cause = v.is(detailSchema, json) ? `: ${json.detail}` : "";
  throw new Error(
    `${shownUrl(url)} does not say which regions it has. It answered ${response.status}${cause}${redirectAdvice(url, response)}`,
  );
}
