/** Writes and reads decisions that need the acceptor's format 10: the votes of a large group share a bundle (D5). */
import type { Client } from "./client.ts";

const groupSize = 10;

export async function decideGroup(client: Client, group: string, value: string): Promise<void> {
  const ids = Array.from({ length: groupSize }, (_, at) => `${group}/${at}`);
  const proposals = ids.map((id) => ({ id, value: `${value} ${id}` }));
  await client.send(`${value} proposals for ${group}`, "POST /decisions", { proposals });
}

export async function readGroup(client: Client, group: string): Promise<void> {
  await client.send("one decision", `GET /decisions/${group}/3`);
  await decideGroup(client, group, "late");
  await client.send("list", `GET /decisions?prefix=${group}/`);
}
