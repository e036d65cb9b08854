/** What the commands say if Synod refuses their API token. */
import { withTokenHint } from "../client/error.ts";

/** The library's messages name its option `token`, but a command takes the API token from the environment. */
export const withVariableHint = (message: string): string => withTokenHint(message, " (set SYNOD_TOKEN)");

/** A bridge keeps running after its API token has ended, and reads the token only at its start. */
export const refusedBridgeToken =
  "the API token is missing, wrong, revoked or expired. Start this bridge again with a valid one";
