/** Recognizes Cloudflare's refusal to let a Worker fetch another Worker of its zone. */
import { checkPhrases } from "../../support/text/phrases.ts";

/** The refusal looks like a response of the target. @returns its cause and cure, or null for any other response. */
export const sameZoneFault = (status: number, body: string): string | null =>
  status >= 400 && /^\s*error code: 1042\b/.test(body)
    ? `Cloudflare refused the request ${checkPhrases.sameZone}, because the target is a Worker of the same zone. ` +
      'Add "global_fetch_strictly_public" to the compatibility_flags of the Worker that runs Synod'
    : null;
