/** API tokens and their permissions. They belong to the deployment, not to a namespace. */
import type { Client, Headers } from "../client.ts";
import { textIn } from "../json.ts";

export const bearer = (secret: string): Headers => ({ authorization: `Bearer ${secret}` });

export const ordersRule = { ns: "shop", on: "keys", prefix: "orders/", may: ["read", "write"] };

export async function tokens(client: Client): Promise<void> {
  const orders = { name: "orders", rules: [ordersRule], maxBytes: 100 };
  const own = bearer(textIn((await client.send("create", "POST /tokens", orders)).body, "secret"));
  await client.send("create again", "POST /tokens", orders);
  await client.send("list", "GET /tokens");
  await client.send("read", "GET /tokens/orders");
  await client.send("explain", "POST /tokens/orders/explain", { method: "PUT", path: "/ns/shop/kv/orders/1" });
  await client.send("explain a refusal", "POST /tokens/orders/explain", { method: "GET", path: "/ns/shop/kv/a" });
  await client.send("allowed write", "PUT /ns/shop/kv/orders/1", "tea", own);
  await client.send("allowed read", "GET /ns/shop/kv/orders/1", undefined, own);
  await client.send("allowed read by Consul's API", "GET /ns/shop/v1/kv/orders/1", undefined, own);
  await client.send("other key", "PUT /ns/shop/kv/prices/1", "2", own);
  await client.send("other namespace", "GET /ns/billing/kv/orders/1", undefined, own);
  await client.send("other key by etcd's API", "POST /ns/shop/v3/kv/range", { key: "YQ==" }, own);
  await client.send("body above its limit", "PUT /ns/shop/kv/orders/2", "x".repeat(101), own);
  await client.send("create without the permission", "POST /tokens", { name: "more", rules: [ordersRule] }, own);
  const history = await client.open("author of a change", "GET /ns/shop/watch?prefix=orders/&revision=2");
  await history.until(2);
  history.close();
  const unused = { name: "unused", rules: [ordersRule], format: "uuid", addresses: ["10.0.0.0/8"], rate: 5 };
  await client.send("create with limits", "POST /tokens", unused);
  await client.send("change", "PUT /tokens/unused", { rules: [{ ns: "*", on: "store", may: ["read"] }], rate: 100 });
  await client.send("rotate", "POST /tokens/unused/rotate", { overlap: 0 });
  await client.send("revoke", "DELETE /tokens/unused");
  await client.send("missing token", "GET /tokens/none");
  await client.send("root reads itself", "GET /tokens/self");
  await client.send("exchange of a malformed JWT", "POST /tokens/exchange", { jwt: "a.b.c" });
  await client.send("namespaces", "GET /namespaces?limit=1");
}
