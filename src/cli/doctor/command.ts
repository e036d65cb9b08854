/** `synod doctor`: the command line, the printed report, and the exit code. */
import { unescape } from "node:querystring";
import { passTokenAdvice, SynodError } from "../../client/error.ts";
import { doctorNamespace } from "../../support/names/doctor-namespace.ts";
import { version } from "../../support/version.ts";
import { command } from "../command.ts";
import { UsageError } from "../../program/errors.ts";
import { readNumber, apiTokenOf } from "../flags.ts";
import { log, print } from "../../program/output.ts";
import { examine, isMisdirected, runChecks, type Examination } from "./examine.ts";
import { figuresOf, formatFigures } from "./figures.ts";
import { seconds, type Finding } from "./finding.ts";
import { jobCount } from "./job-load.ts";
import { decisionIds } from "./main-checks.ts";
import { measureMs, Measurer, silenceSeconds } from "./measure.ts";
import { redactor } from "./redact.ts";
import { defaultTimeout, DoctorSession } from "./session.ts";
import type { DoctorTarget } from "./target-checks.ts";

const signalCodes = { SIGINT: 130, SIGTERM: 143 } as const;

export const doctor = command({
  name: "doctor",
  about: "check a deployment, and print what is wrong and what to do",
  usage: ["[--measure] [--target URL] [--json]"],
  flags: {
    url: { value: "URL", about: "the address of Synod (SYNOD_URL)" },
    measure: { about: "instead of the checks, time a proposal, a lookup and the time, and print a table" },
    target: {
      value: "URL",
      about: "a server of yours for a pushed job and a health check: it gets OPTIONS, POST and GET",
    },
    json: { about: "print one JSON report without secrets" },
    timeout: {
      value: "SECONDS",
      about: `for all checks together (${defaultTimeout}); more also lets each check wait longer`,
    },
  },
  notes: `It writes only to namespaces that begin with ${doctorNamespace(1)}. SYNOD_TOKEN in the environment is the API token.
It sends one request without a token, which adds a line to the audit log.
It deletes what it has created, also after Ctrl-C, except the records of pushed jobs, and its decisions.
Decisions cannot be deleted, so all runs share ${(2 * decisionIds).toLocaleString("en-US")} ids.
A user name and password in --target are sent as Basic authentication, and stay in the namespace's log.
The JSON has ok, interrupted, url, namespace, doctor (its version), tookMs, requests and findings.
Each finding has check, result and detail. A warning or a failure also has advice.
--measure takes at most 5 minutes, most of them in silences of ${silenceSeconds} s. It creates an API token, and revokes it.
It runs ${jobCount} jobs through the Worker's handlers, and ${jobCount} through --target. It makes about 60 requests with three regions,
and 6 more for each ${jobCount} jobs. Its JSON also has figures (the table), samples, clocks, dataCentres and jobs.
Exit codes: 0 no check failed, 1 a check failed, 2 wrong usage or token, 3 Synod cannot be reached or forbids the checks.`,
  async run({ values, switches }) {
    const url = (values.url ?? process.env["SYNOD_URL"] ?? "").trim();
    if (url === "")
      throw new UsageError("set SYNOD_URL, or pass --url: the address of Synod, as http://127.0.0.1:8787");
    const token = apiTokenOf(process.env);
    const target = values.target === undefined ? null : readTarget(values.target);
    const timeout = readNumber("--timeout", values.timeout) ?? defaultTimeout;
    if (timeout < 10)
      throw new UsageError("--timeout must be at least 10, because a lock and an alarm must have time to end");
    const isMeasuring = switches.has("measure");
    if (isMeasuring && values.timeout !== undefined)
      throw new UsageError("--measure takes at most 5 minutes, and has no --timeout");
    const basic = target?.headers["authorization"]?.slice("Basic ".length) ?? "";
    const redact = redactor([url, values.target?.trim() ?? ""], [token ?? "", basic]);

    // The first signal aborts the checks, and the clean-up still runs. A second one ends the process at once.
    const interruption = new AbortController();
    for (const [name, code] of Object.entries(signalCodes)) process.once(name, () => interruption.abort(code));
    const session = isMeasuring
      ? openSession(redact, url, token, measureMs, interruption.signal)
      : openSession(redact, url, token, timeout * 1000, interruption.signal, Math.max(1, timeout / defaultTimeout));
    const [startedAt, isJson] = [performance.now(), switches.has("json")];
    const findings: (Finding & { readonly check: string })[] = [];
    const namespace = process.env["SYNOD_NAMESPACE"]?.trim() || "default";
    const onProgress = (step: string): void => log(`${seconds(performance.now() - startedAt).padStart(7)}  ${step}`);
    const measurer = isMeasuring
      ? new Measurer(session, { target, silenceMs: silenceSeconds * 1000, onProgress })
      : null;
    const examination: Examination = async (first, run, names) =>
      measurer === null ? runChecks(session, target, first, run, names) : measurer.measure(first, run);
    const error = await examine(session, namespace, examination, (check, raw) => {
      const finding = { check, ...raw, detail: redact(raw.detail) };
      findings.push(finding);
      if (!isJson && !(isMeasuring && finding.result === "ok")) print(linesOf(check, finding));
    });

    const count = (result: Finding["result"]): number => findings.filter((one) => one.result === result).length;
    const { aborted: interrupted } = interruption.signal;
    const [tookMs, { requests }] = [Math.round(performance.now() - startedAt), session];
    const isOk = count("failed") === 0 && !interrupted;
    const measured = measurer && { figures: figuresOf(measurer.measurement), ...measurer.measurement };
    if (isJson) {
      const about = { doctor: version, url: new URL(url).origin, namespace: doctorNamespace(session.generation) };
      print(`${JSON.stringify({ ...about, ok: isOk, interrupted, tookMs, requests, findings, ...measured })}\n`);
    } else {
      if (measured !== null && measured.samples.length > 0) print(formatFigures(measured.figures));
      const counts = `${count("failed")} failed, ${count("warning")} with a warning, ${count("skipped")} skipped, ${count("ok")} ok`;
      print(`\n${interrupted ? "interrupted: " : ""}${counts}; ${requests} requests in ${seconds(tookMs)}\n`);
    }
    if (interrupted) return interruption.signal.reason as number;
    if (error !== null) return isMisdirected(error) ? 2 : 3;
    return isOk ? 0 : 1;
  },
});

function linesOf(check: string, finding: Finding): string {
  const line = `${finding.result.padEnd(9)}${check.padEnd(16)}${finding.detail}\n`;
  return "advice" in finding ? `${line}${" ".repeat(25)}${finding.advice}\n` : line;
}

function openSession(
  redact: (text: string) => string,
  ...settings: ConstructorParameters<typeof DoctorSession>
): DoctorSession {
  try {
    return new DoctorSession(...settings);
  } catch (error) {
    throw SynodError.is(error)
      ? new UsageError(redact(error.message).replace(passTokenAdvice, "set SYNOD_TOKEN"))
      : error;
  }
}

/** Parses `--target`. A user name and password become a header, because Workers do not fetch URLs that have them. */
function readTarget(text: string): DoctorTarget {
  const url = URL.canParse(text.trim()) ? new URL(text.trim()) : null;
  if (url === null || !["http:", "https:"].includes(url.protocol)) {
    throw new UsageError("--target must be an http or https URL, as https://example.com/health");
  }
  const credentials = Buffer.from(unescape(`${url.username}:${url.password}`)).toString("base64");
  const headers = url.username === "" && url.password === "" ? {} : { authorization: `Basic ${credentials}` };
  Object.assign(url, { username: "", password: "", hash: "" });
  return { url: url.href, headers };
}
