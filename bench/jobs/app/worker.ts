/** An app with Synod inside, and one handler that does nothing. */
import { jobs } from "../../../workers/package.ts";

export { Door } from "../../../workers/gateway.ts";
export { Acceptor, Checker, Clock, default, Replica } from "../../../workers/package.ts";

export const Jobs = jobs({ handled: () => null });
