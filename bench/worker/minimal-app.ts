/** The least that a Worker with storage does: a Hono app that passes each request to one Durable Object. For `bench/start`. */
import { DurableObject } from "cloudflare:workers";
import { Hono } from "hono";

/** It has the name and the method of Synod's acceptor, so the relay runs it in the acceptors' process. */
export class Acceptor extends DurableObject {
  receive(_address: { readonly region: string }, text: string): string {
    const { sql } = this.ctx.storage;
    sql.exec("CREATE TABLE IF NOT EXISTS bodies (text TEXT)");
    sql.exec("INSERT INTO bodies VALUES (?)", text);
    return "stored";
  }
}

const app = new Hono<{ Bindings: { readonly ACCEPTOR: DurableObjectNamespace<Acceptor> } }>();

app.all("*", async (c) => {
  const result = await c.env.ACCEPTOR.getByName("one").receive({ region: "wnam" }, await c.req.text());
  return c.json({ result });
});

export default app;
