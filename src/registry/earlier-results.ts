/**
 * Which results of checks a changed registration loses (SPEC S8): those that say nothing about it. Changes of tags, names or
 * times keep them, so a healthy instance stays in lookups. Used by `register.ts`. Pure.
 */
import type { CheckDefinition, Registration } from "./model.ts";
import { isSameProbe } from "./probes.ts";

/** False also if the registration states another result in any case. */
export function losesResult({ earlier, record, stated = [], indexed }: Registration, check: CheckDefinition): boolean {
  const before = earlier?.checks.find((other) => other.check === check.check);
  if (earlier === undefined || stated.includes(check.check)) return false;
  // A registration without checks is a plain put, which can leave the state of a former check with this name.
  if (before === undefined) return !indexed;
  if (subjectOf(before) !== subjectOf(check)) return true;
  if (!isSameProbe(before, check)) return true;
  // A heartbeat speaks for the process that sent it. At another address there is another process.
  return check.kind === "ttl" && earlier.address !== record.address;
}

export const losesResults = (registration: Registration): boolean =>
  registration.record.checks.some((check) => losesResult(registration, check));

/** The kind of a check and its target. */
function subjectOf(check: CheckDefinition): string {
  if (check.kind === "http") return `http ${check.url}`;
  return check.kind === "tcp" ? `tcp ${check.host} ${check.port}` : check.kind;
}
