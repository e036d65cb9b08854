/** Watches as event streams and over WebSockets, and pipelines. */
import type { Client } from "../client.ts";
import type { Json } from "../json.ts";

export async function watching(client: Client): Promise<void> {
  await client.send("put", "PUT /kv/jobs/1", "waiting");
  await client.send("put again", "PUT /kv/jobs/1", "running");
  await client.send("delete", "DELETE /kv/jobs/1");
  await client.settle();
  const past = await client.open("watch the past", "GET /watch?prefix=jobs/&revision=2&previous=true");
  await past.until(4);
  await client.send("put while it is watched", "PUT /kv/jobs/2", "waiting");
  await past.until(5);
  past.close();
  await client.settle();
  const again = await client.open("resume", "GET /watch?prefix=jobs/", undefined, { "last-event-id": "4" });
  await again.until(3);
  again.close();
  const place = await client.open("watch from a place", "GET /watch?key=jobs/2&place=5&events=put");
  await place.until(2);
  place.close();
  await client.send(
    "create two keys at once",
    "POST /txn",
    '{"then":[{"put":{"key":"a","value":"1"}},{"put":{"key":"b","value":"1"}}]}',
  );
  await client.settle();
  const both = await client.open("watch a range", "GET /watch?from=a&to=c&revision=6");
  await both.until(2);
  both.close();
  await client.send("watch two ranges", "GET /watch?key=a&prefix=b");
  await client.send("watch an unknown event", "GET /watch?key=a&events=read");
  await client.send("watch from a malformed id", "GET /watch?key=a", undefined, { "last-event-id": "x" });
  await client.send("watch by POST", "POST /watch?key=a");
}

export async function watchSockets(client: Client): Promise<void> {
  await client.send("put", "PUT /kv/jobs/1", "waiting");
  await client.send("put again", "PUT /kv/jobs/1", "running");
  await client.settle();
  const socket = await client.socket("/watch?prefix=jobs/&revision=2&previous=true", ["synod"]);
  const messages: Json[] = [socket.protocol, await socket.next()];
  const events = async (count: number): Promise<void> => {
    for (let seen = 0; seen < count;) {
      const message = await socket.next();
      if (message === null) return;
      const { events: told = [], next } = Object(message) as { events?: readonly Json[]; next?: string };
      messages.push(...told);
      seen += told.length;
      socket.say({ type: "ack", next });
    }
  };
  await events(2);
  await client.send("put while a socket watches", "PUT /kv/jobs/2", "waiting");
  await events(1);
  socket.say("ping");
  messages.push(await socket.next());
  socket.say({ type: "progress" });
  messages.push(await socket.next());
  client.keepMessages("messages of a watch", messages);
  socket.say({ type: "dance" });
  client.keepMessages("message that is not understood", [await socket.next(), await socket.closedWith()]);
}

export async function pipelines(client: Client): Promise<void> {
  await client.send("pipeline without an upgrade", "GET /pipeline");
  const socket = await client.socket("/pipeline");
  const ask = async (name: string, ...requests: readonly object[]): Promise<void> => {
    socket.say({ requests });
    const results: Json[] = [];
    while (results.length < requests.length) {
      const message = await socket.next();
      if (message === null) break;
      results.push(...((Object(message) as { results?: readonly Json[] }).results ?? [message]));
    }
    const idOf = (result: Json): number => Number((Object(result) as { id?: number }).id);
    client.keepMessages(
      name,
      results.toSorted((a, b) => idOf(a) - idOf(b)),
    );
  };
  await ask("put", { id: 1, put: { key: "a", value: "one" } });
  await ask("get", { id: 2, get: { key: "a" } }, { id: 3, get: { key: "none" } });
  await ask(
    "get with consistencies",
    ...[{ atLeast: 2 }, "linearizable"].map((consistency, at) => ({ id: 4 + at, get: { key: "a" }, consistency })),
  );
  await ask("conditions", { id: 6, put: { key: "a", value: "no", if: "absent" } }, { id: 7, delete: { key: "none" } });
  await ask("idempotency key", { id: 8, put: { key: "b", value: "1" }, idempotencyKey: "once" });
  await ask("idempotency key, repeated", { id: 9, put: { key: "b", value: "1" }, idempotencyKey: "once" });
  await ask("idempotency key, changed", { id: 10, put: { key: "b", value: "2" }, idempotencyKey: "once" });
  await ask("unknown operation", { id: 11, increment: { key: "a" } });
  socket.say("no JSON");
  client.keepMessages("frame that is no JSON", await socket.closedWith());
}
