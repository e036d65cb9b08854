/** Warns in `/status` of trusts (rules for exchanging JWTs) that accept strangers. Needs no majority. */
import { anyOwnerAdvice, missingOwnerOf } from "../../../../src/tokens/trusts.ts";
import { limits } from "../../../../src/support/limits.ts";
import { warning, type Warning } from "../../../../src/support/text/warnings.ts";
import { within, type RequestContext } from "../../../context.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { eachTrust } from "../../tokens/trusts.ts";

/** Only the root token gets these warnings. Other tokens must not learn which trusts accept strangers. */
export async function trustWarnings(context: RequestContext): Promise<readonly Warning[]> {
  if (!context.principal.root) return [];
  const warnings: Warning[] = [];
  const collect = async (): Promise<void> => {
    for await (const { name, trust } of eachTrust(context, null, { type: "local", maxAgeMs: null })) {
      const missing = missingOwnerOf(trust);
      if (missing === null) continue;
      warnings.push(warning("open-trust", `strangers can use the trust ${name}: ${missing}. ${anyOwnerAdvice}`));
    }
  };
  await within(context, limits.log.statusMs, collect()).catch((error: unknown) => {
    if (!(error instanceof Problem)) throw error;
  });
  return warnings;
}
