/** Registers an instance on loopback, and prints the status of a call of it. The argument is the client's module. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Synod } from "../../../../src/client/index.ts";

const { synod } = (await import(process.argv[2] ?? "")) as { readonly synod: Synod };
const server = createServer((_, response) => response.end()).listen(0, "127.0.0.1");
await once(server, "listening");

const { port } = server.address() as AddressInfo;
const name = `private-${port}`;
await synod.register(name, { instance: name, address: "127.0.0.1", port });
console.log((await synod.service(name).fetch("/")).status);
process.exit();
