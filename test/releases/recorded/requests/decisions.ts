/** Decisions: one value for ever. */
import type { Client } from "../client.ts";

export async function decisions(client: Client): Promise<void> {
  await client.send("nothing decided", "GET /decisions/colour");
  await client.send("decide", "PUT /decisions/colour", "blue");
  await client.send("propose another value", "PUT /decisions/colour", "red");
  const read = await client.send("read", "GET /decisions/colour");
  await client.send("read with the known tag", "GET /decisions/colour", undefined, {
    "if-none-match": read.headers["etag"] ?? "",
  });
  await client.send("read by HEAD", "HEAD /decisions/colour");
  await client.send("decide bytes", "PUT /decisions/a/b", new Uint8Array([0, 255]));
  await client.send("read the bytes", "GET /decisions/a/b");
  const once = { "idempotency-key": "who" };
  await client.send("idempotent proposal", "PUT /decisions/who", "alice", once);
  await client.send("idempotent proposal, repeated", "PUT /decisions/who", "alice", once);
  await client.send("idempotent proposal, changed", "PUT /decisions/who", "bob", once);
  await client.send("delete", "DELETE /decisions/colour");
  await client.send("condition", "PUT /decisions/colour", "red", { "if-match": '"1"' });
  await client.send("If-Lock", "PUT /decisions/colour", "red", { "if-lock": "a;1" });
  await client.send("large value", "PUT /decisions/large", "x".repeat(65_537));
  await client.send("long id", `PUT /decisions/${"x".repeat(257)}`, "x");
}

export async function manyDecisions(client: Client): Promise<void> {
  await client.send("decide", "PUT /decisions/orders/1", "paid");
  const proposals = [
    { id: "orders/1", value: "cancelled" },
    { id: "orders/2", value: "AP8=", encoding: "base64" },
    { id: "winner", value: "ada", idempotencyKey: "race" },
  ];
  for (const name of ["propose", "propose again"]) await client.send(name, "POST /decisions", { proposals });
  await client.send("wait for a decided id", "GET /decisions/winner?wait=5");
  await client.send("wait in vain", "GET /decisions/none?wait=1");
  await client.send("list", "GET /decisions?prefix=orders/");
  await client.send("quota", "PUT /quota", { bytes: 500_000_000, decisions: true });
}

export async function defaultProposalKey(client: Client): Promise<void> {
  const once = { "idempotency-key": "race" };
  for (const [name, value] of Object.entries({ propose: "ada", repeat: "ada", "change the value": "bob" })) {
    await client.send(name, "POST /decisions", { proposals: [{ id: "winner", value }] }, once);
  }
}
