/** Writes, deletes and reads a namespace, which must stay deleted in later versions. The client has no namespace. */
import type { Client } from "./client.ts";
import { numberIn } from "./json.ts";

export const deletedName = "tenant-that-left";

const base = `/ns/${deletedName}`;
const deletion = `DELETE /namespaces/${deletedName}?confirm=${deletedName}`;

export async function writeBeforeDeletion(client: Client): Promise<void> {
  await client.send("put", `PUT ${base}/kv/secret`, "1");
  await client.send("decide", `PUT ${base}/decisions/winner`, "ada");
}

/** After a restore there are no tombstones, so these reads find an unused name. */
export async function readDeleted(client: Client): Promise<void> {
  // A gateway's first refusal may be a 503.
  await client.until(`GET ${base}/kv/secret`, (body) => numberIn(body, "status") !== 503);
  await client.send("key", `GET ${base}/kv/secret`);
  await client.send("decision", `GET ${base}/decisions/winner`);
}

export async function writeAfterDeletion(client: Client): Promise<void> {
  await client.send("put again", `PUT ${base}/kv/secret`, "2");
  await client.send("propose another value", `PUT ${base}/decisions/winner`, "bob");
  await client.send("delete again", deletion);
}

export async function namespaceDeletion(client: Client): Promise<void> {
  await client.send("delete an unused name", deletion);
  await writeBeforeDeletion(client);
  await client.send("delete without confirmation", `DELETE /namespaces/${deletedName}`);
  await client.send("delete the default namespace", "DELETE /namespaces/default?confirm=default");
  await client.send("delete", deletion);
  await readDeleted(client);
  await writeAfterDeletion(client);
}
