/** Synod's Worker with a gateway that always counts as busy. The header `home` sends its calls to another region's replica. */
import { noteBusyGateway } from "../../../workers/adapters/crowded-calls.ts";
import gateway from "../../../workers/gateway.ts";

export * from "../../../workers/gateway.ts";

/** Logs the body of each response. */
const observed = (peer) => ({
  call: (...call) => peer.call(...call),
  async fetch(url, init) {
    const response = await peer.fetch(url, init);
    const log = (body) => console.error(JSON.stringify({ message: "a peer has responded", body }));
    response.clone().text().then(log, log);
    return response;
  },
});

export default {
  fetch(request, env, execution) {
    noteBusyGateway();
    const home = request.headers.get("home");
    if (home === null) return gateway.fetch(request, env, execution);
    const binding = `PEER_${home}`;
    return gateway.fetch(request, { ...env, SYNOD_HOME: home, [binding]: observed(env[binding]) }, execution);
  },
};
