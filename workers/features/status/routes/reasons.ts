/** The reasons that `/monitor` gives for the critical warnings of one namespace. Pure. */
import type { Warning } from "../../../../src/support/text/warnings.ts";

export const reasonsOf = (warnings: readonly Warning[], namespace: string): readonly string[] =>
  warnings.filter(({ severity }) => severity === "critical").map((one) => reasonOf(one, namespace));

/** Only the message of a full quota leaves out a command that helps. */
function reasonOf({ kind, message, command }: Warning, namespace: string): string {
  // A wrong list concerns the whole deployment.
  if (kind === "wrong-regions") return message;
  return `in ${namespace}: ${message}${kind === "full-quota" ? `. Run \`${command}\`` : ""}`;
}
