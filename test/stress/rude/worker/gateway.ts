/** The deployed Worker, with probes. */
import gateway, * as synod from "../../../../workers/gateway.ts";
import { probed, withProbes } from "./probes.ts";

export { Door } from "../../../../workers/gateway.ts";
export const Acceptor = probed("ACCEPTOR", synod.Acceptor);
export const Checker = probed("CHECKER", synod.Checker);
export const Clock = probed("CLOCK", synod.Clock);
export const Replica = probed("REPLICA", synod.Replica);

export default { fetch: withProbes((request, env, ctx) => gateway.fetch(request, env, ctx)) };
