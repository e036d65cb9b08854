/** The Worker that `synod start` runs: the deployed one, and the routes that hang a region. */
import gateway from "../gateway.ts";
import { allowHangs } from "./hangs.ts";
import { withLocalRoutes } from "./routes.ts";

export { Acceptor, Checker, Clock, Replica } from "../gateway.ts";

allowHangs();

export default { fetch: withLocalRoutes((request, env, ctx) => gateway.fetch(request, env, ctx)) };
