// service.mjs: the library renews the registration.
import { once } from "node:events";
import { createServer } from "node:http";
import { synod } from "./connect.mjs";

const server = createServer((request, response) => response.end(`hello from ${port}`)).listen(0, "127.0.0.1");
await once(server, "listening");
const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
const stopping = once(process, "SIGTERM");
const me = await synod.register("hello", { instance: `hello-${port}`, address: "127.0.0.1", port, ttl: 15 });
await stopping;
await me.drain();
process.exit();
