/** Synod as it is deployed: it requires an API token. The local launchers always start it without one. */
import gateway from "../../../../workers/gateway.ts";
import type { Bindings } from "../../../../workers/bindings.ts";

export * from "../../../../workers/gateway.ts";

export default {
  fetch: (request: Request, env: Bindings, execution: ExecutionContext): Promise<Response> | Response =>
    gateway.fetch(request, { ...env, SYNOD_OPEN: "false", SYNOD_TOKEN: "the-api-token-of-this-deployment" }, execution),
};
