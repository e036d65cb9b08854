/** The warnings about damaged rows and files of a namespace's objects. Upholds D4 and D7. */
import { limits } from "../../../src/support/limits.ts";
import { quoted, warning, type Warning } from "../../../src/support/text/warnings.ts";
import { damagedFilesOf, fileName } from "../../adapters/damaged-files.ts";
import type { Ages } from "../../adapters/exhausted-limits.ts";
import { withPlan } from "../../adapters/port.ts";
import type { RequestContext } from "../../context.ts";
import type { Survey } from "./survey.ts";

/** A failure of this age belongs to the survey that has just ended, or to one shortly before. */
const surveyMs = 2 * limits.log.statusMs;

const manual = "docs/operating/troubleshooting.md#a-file-is-damaged";

type Reporting = { readonly damagedFiles: Ages } | null;

/** @param replicas what the isolates of the replicas have noted, in the order of the regions, if they were asked. */
export function damageWarnings(
  context: RequestContext,
  { set, regions, acceptors }: Pick<Survey, "set" | "regions" | "acceptors">,
  replicas: readonly Reporting[] = [],
): readonly Warning[] {
  const { namespace } = context;
  const ofGateway = damagedFilesOf(namespace, context.clock());
  const gateway: Reporting = { damagedFiles: ofGateway };
  const isNotedBy = (reporters: readonly (Reporting | undefined)[], name: string): boolean =>
    reporters.some((one) => one?.damagedFiles[name] !== undefined);

  return regions.flatMap((region, at) => {
    const [address, acceptor] = [context.address(region), acceptors[at] ?? null];
    const warnings: Warning[] = [];

    // A replaced acceptor has another name, so every note counts. One whose storage was deleted is reported as lost.
    const acceptorFile = fileName("acceptor", withPlan(address, set?.plan ?? null));
    const isInUse = acceptor === null || acceptor.identity.type === "enrolled";
    if (isInUse && isNotedBy([gateway, ...acceptors, ...replicas], acceptorFile))
      warnings.push(acceptorWarning(region, "file", namespace));
    else if (acceptor?.isDamaged === true) warnings.push(acceptorWarning(region, "row", namespace));

    // These objects keep their names, so a note in another region outlasts the repair. One in their own region does
    // not, because the repair restarts that process. If the region cannot report, the gateway's call has just failed.
    for (const kind of ["replica", "checker"] as const) {
      const name = fileName(kind, address);
      if (isNotedBy([acceptor, replicas[at]], name) || (ofGateway[name] ?? Infinity) <= surveyMs)
        warnings.push(fileWarning(kind, region, namespace));
    }
    return warnings;
  });
}

function acceptorWarning(region: string, part: "row" | "file", namespace: string): Warning {
  const command = `synod regions replace ${region} --force`;
  const message = `the acceptor in ${region} has a damaged ${part}, for which the other regions answer: run ${quoted(command, namespace)}`;
  return warning("damaged-acceptor", message, { region, command });
}

function fileWarning(kind: "replica" | "checker", region: string, namespace: string): Warning {
  const command = "synod backup DIR";
  const remedy = `run ${quoted(command, namespace)}, and then follow ${manual}`;
  const message = `the ${kind} in ${region} has a damaged file, which does not heal: ${remedy}`;
  return warning("damaged-file", message, { region, command });
}
