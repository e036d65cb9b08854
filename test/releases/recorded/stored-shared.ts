/** Writes and reads an API token that its holders cannot revoke, rotate or change. */
import type { Client } from "./client.ts";
import { textIn, type Json } from "./json.ts";
import { bearer } from "./requests/tokens.ts";

const rules = [{ ns: "default", on: "keys", prefix: "page/", may: ["read"] }];

/** @param client has no namespace. @returns the token's secret. */
export async function writeSharedToken(client: Client): Promise<Json> {
  const marked = await client.send("create", "POST /tokens", { name: "page", rules, shared: true });
  // A server that refuses the mark protects the token without it.
  const { body } =
    marked.status === 400
      ? await client.send("create without the mark", "POST /tokens", { name: "page", rules })
      : marked;
  return { secret: textIn(body, "secret") };
}

export async function readSharedToken(client: Client, notes: Json): Promise<void> {
  const holder = bearer(textIn(notes, "secret"));
  await client.send("read", "GET /tokens/page");
  await client.send("a holder reads it", "GET /tokens/self", undefined, holder);
  await client.send("a holder revokes it", "DELETE /tokens/self", undefined, holder);

  await client.send("change without the mark", "PUT /tokens/page", { rules, rate: 100 });
  await client.send("mark that is no boolean", "PUT /tokens/page", { rules, shared: "yes" });

  await client.send("remove the mark", "PUT /tokens/page", { rules, shared: false });
  await client.send("revoke", "DELETE /tokens/page");
}
