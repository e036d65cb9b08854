/**
 * The checks of `synod doctor` in which Synod calls the user's URL: a pushed job and a health check. The bodies of the
 * target's responses may contain secrets, so no finding quotes them.
 */
import * as v from "valibot";
import { SynodError } from "../../client/error.ts";
import { failed, ok, platformAdvice, seconds, warning, type Finding } from "./finding.ts";
import { leftoverTtl, type DoctorSession } from "./session.ts";
import { checkPhrases, jobErrorPhrases } from "../../support/text/phrases.ts";

export interface DoctorTarget {
  /** The URL of `--target`, without user name and password. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** How long a check waits for its result. It may depend on a Durable Object's alarm, which can be a minute late. */
const waitMs = 75_000;
/** The check fails if the target takes longer to respond, in seconds. A status other than 2xx is only a warning. */
const targetTimeout = 5;

const sameZone = failed(
  "Cloudflare refused to call the target with error 1042, because it is a Worker of the same zone",
  'Add "global_fetch_strictly_public" to the compatibility_flags of the Worker that runs Synod, and deploy again.',
);
const unreached = (why: string): Finding =>
  why.includes(checkPhrases.sameZone)
    ? sameZone
    : failed(
        `Synod did not reach the target: ${why}`,
        "Pass a public URL with a host name. A local Synod calls private addresses only with --checks private.",
      );

function answered(what: string, status: string, message: string): Finding {
  if (/\berror code: 1042\b/.test(message)) return sameZone;
  return warning(
    `${what} got the status ${status}`,
    "Pass a URL that answers GET and POST with 2xx. Check that no firewall blocks Synod.",
  );
}

/** @param message the error of a pushed job's attempt, without `jobErrorPhrases.push`. */
export function judgePushError(message: string): Finding {
  if (message.startsWith(jobErrorPhrases.largeResult))
    return warning("the target's response is too large for a job's result", "Pass a URL with a short response.");
  const [, status] = new RegExp(`^${jobErrorPhrases.status}(\\d+)`).exec(message) ?? [];
  return status === undefined ? unreached(message) : answered("the POST of a job", status, message);
}

export async function checkPush(session: DoctorSession, { url, headers }: DoctorTarget): Promise<Finding> {
  // All runs use one name, so that the next run deletes what a killed one has left.
  const queue = "/queues/doctor";
  session.deleteLater(queue);
  try {
    // Several attempts are allowed, because a restart of a replica during a push costs the job an attempt.
    await session.send("PUT", queue, { attempts: 5, lease: 10, push: { url, headers, timeout: targetTimeout } });
  } catch (error) {
    if (SynodError.is(error) && error.status === 400) return unreached(error.message.replace(/^push: /, ""));
    throw error;
  }
  const startedAt = performance.now();
  const added = v.object({ id: v.string() });
  const { id } = await session.ask(added, "POST", `${queue}/jobs`, { data: "synod doctor" }, { repeatable: "once" });
  const jobSchema = v.object({ state: v.string(), errors: v.optional(v.array(v.object({ message: v.string() })), []) });
  const job = await session.poll(waitMs, async () => {
    const found = await session.ask(jobSchema, "GET", `/jobs/${id}`);
    const failure = found.errors
      .find(({ message }) => message.startsWith(jobErrorPhrases.push))
      ?.message.slice(jobErrorPhrases.push.length);
    return found.state === "done" || failure !== undefined ? { failure } : null;
  });
  const took = seconds(performance.now() - startedAt);
  if (job === null)
    return failed(`a job was not pushed within ${took}`, `See the finding on alarms. ${platformAdvice}`);
  const { failure: message } = job;
  if (message === undefined || message.startsWith(jobErrorPhrases.largeResult))
    return ok(`the target accepted a job within ${took}`);
  return judgePushError(message);
}

export async function checkHealthCheck(session: DoctorSession, { url, headers }: DoctorTarget): Promise<Finding> {
  const path = `/services/doctor/${session.id}`;
  session.deleteLater(path);
  const checks = [{ kind: "http", url, headers, interval: targetTimeout, timeout: targetTimeout }];
  const startedAt = performance.now();
  // The address is reserved for documentation, and is never called.
  await session.send("PUT", path, { address: "192.0.2.1", port: 80, ttl: leftoverTtl, checks });
  const instance = v.object({ checks: v.array(v.object({ status: v.string(), output: v.string() })) });
  const result = await session.poll(waitMs, async () => {
    const [check] = (await session.ask(instance, "GET", path)).checks;
    return check === undefined || check.output.startsWith(checkPhrases.notRun) ? null : check;
  });
  const took = seconds(performance.now() - startedAt);
  if (result === null) {
    return failed(
      `a health check had no result after ${took}`,
      `Health checks run only with the alarms of Checkers. ${platformAdvice}`,
    );
  }
  if (result.status === "passing") return ok(`the target passed a health check within ${took}`);
  // Drop the output's advice to run `synod check`: it is meant for real services, and names the dummy address.
  const [output = ""] = result.output.replace(/^HTTP GET \S+: /, "").split(`. Run \`${checkPhrases.command} `);
  const [, status] = /^(\d{3})\b/.exec(output) ?? [];
  return status === undefined ? unreached(output) : answered("the GET of a health check", status, output);
}
