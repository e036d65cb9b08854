/** The relay of a limited API token's watch, between a real socket and a client whose unread bytes the test sets. */
import { expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { relay } from "../../../../workers/features/watch/routes/watch-relay.ts";
import { ClientEnd } from "../../sockets.ts";

function relayed() {
  const [near, far] = Object.values(new WebSocketPair()) as [WebSocket, WebSocket];
  const replica = new ClientEnd(new Response(null, { status: 101, webSocket: far }));
  const [sent, closed] = [[] as string[], [] as (readonly [number, string])[]];
  const client = {
    unread: 0,
    lacksRoom: false,
    send: (message: string): void => void sent.push(message),
    close: (code: number, reason: string): void => void closed.push([code, reason]),
  };
  return { replica, client, sent, closed, conversation: relay(client, near) };
}

it("closes both sockets only if the client leaves more than the limit unread", async () => {
  const { replica, client, sent, closed } = relayed();
  client.unread = limits.watches.watchUnreadBytes;
  replica.socket.send("first");
  await expect.poll(() => sent).toEqual(["first"]);
  client.unread += 1;
  for (const message of ["second", "third"]) replica.socket.send(message);
  expect((await replica.closed)[0]).toBe(1000);
  expect([sent, closed]).toEqual([["first"], [[4408, "messages are not read"]]]);
});

it("[L45] forwards a burst while the isolate is short of memory", async () => {
  const { replica, client, sent, closed } = relayed();
  [client.unread, client.lacksRoom] = [limits.watches.watchUnackedBytes, true];
  replica.socket.send("first");
  await expect.poll(() => ({ sent, closed })).toEqual({ sent: ["first"], closed: [] });
});

it.each([
  [4410, 4410],
  [undefined, 1012],
])("the replica's close code %s reaches the client as %i", async (code, expected) => {
  const { replica, closed } = relayed();
  replica.socket.close(code);
  await expect.poll(() => closed).toEqual([[expected, expect.any(String)]]);
});

it("[Z3] closes the replica's socket when the client's has ended, and relays nothing more", async () => {
  const { replica, sent, conversation } = relayed();
  replica.socket.send("late");
  conversation.end();
  expect([(await replica.closed)[0], sent]).toEqual([1000, []]);
});
