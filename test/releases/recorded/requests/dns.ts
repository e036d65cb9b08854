/** The registry as DNS over HTTPS, in JSON and in DNS messages. */
import { encode } from "dns-packet";
import type { Client } from "../client.ts";

export async function dns(client: Client): Promise<void> {
  const web = { port: 8080, tags: ["v1"], meta: { zone: "a" }, region: "weur", ttl: 6000 };
  await client.send("register", "PUT /services/web/web-1", { ...web, address: "10.0.0.1" });
  await client.send("register an IPv6 address", "PUT /services/six/six-1", { ...web, address: "2001:db8::3" });
  await client.send("register a host's name", "PUT /services/named/named-1", { ...web, address: "db.example.com" });
  await client.send("register a node", "PUT /v1/catalog/register", { Node: "db1", Address: "10.0.0.9" });
  await client.settle();
  const ask = async (name: string, type: string): Promise<void> => {
    await client.send(`${type} of ${name}`, `GET /dns-query?name=${name}&type=${type}`);
  };
  await ask("web.service.synod", "A");
  await ask("web.service.consul", "SRV");
  await ask("web.service.synod", "TXT");
  await ask("web.service.synod", "AAAA");
  await ask("web.service.synod", "ANY");
  await ask("six.service.synod", "AAAA");
  await ask("named.service.synod", "CNAME");
  await ask("v1.web.service.weur.synod", "A");
  await ask("_web._tcp.service.synod", "SRV");
  await ask("db1.node.synod", "A");
  await ask("0a000001.addr.synod", "A");
  await ask("nobody.service.synod", "A");
  await ask("synod", "SOA");
  await ask("synod", "NS");
  await ask("example.com", "A");
  await client.send("without a name", "GET /dns-query?type=A");
  await client.send("unknown type", "GET /dns-query?name=web.service.synod&type=XYZ");
  const message = encode({ id: 7, type: "query", flags: 256, questions: [{ name: "web.service.synod", type: "SRV" }] });
  const type = { "content-type": "application/dns-message" };
  await client.send("message by POST", "POST /dns-query", message, type);
  await client.send("message by GET", `GET /dns-query?dns=${message.toString("base64url")}`);
  await client.send("message that is none", "POST /dns-query", "x", type);
  await client.send("message as text", "POST /dns-query", message, { "content-type": "text/plain" });
  await client.send("large message", "POST /dns-query", new Uint8Array(4097), type);
}
