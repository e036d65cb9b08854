/** An instance of the service `web`, as the guide describes it. Arguments: Synod's URL, its address, the seconds to drain. */
import { once } from "node:events";
import { createServer } from "node:http";
import { Synod } from "../../../../src/client/index.ts";

const [url = "", address = "", wait = ""] = process.argv.slice(2);
const port = 8080;

const server = createServer((request, response) => {
  // The instance dies with a request that it has received, which a proxy must repeat elsewhere.
  if (request.url === `/kill/${address}`) process.kill(process.pid, "SIGKILL");
  response.end(address);
});
await once(server.listen(port, address), "listening");

const synod = new Synod(url);
const registration = await synod.register("web", { instance: `web-${address}`, address, port });
console.log("registered");

await once(process, "SIGTERM");
await registration.drain({ wait: Number(wait) });
server.close();
synod.close();
