/** Locks, elections and registrations. */
import { codeOf, failureOf, same, until, type Cases } from "./fixture.ts";

const instance = { instance: "web-1", address: "10.0.0.1", port: 80, ttl: 6 } as const;

export const leases: Cases = {
  async "a holder that is cut off is notified before its rival has the lock, and cannot write"({
    client,
    other,
    control,
  }) {
    await other.put("first", "");
    const lock = await client.lock("a", { ttl: 8 });
    // A derived signal follows the event, not the getter.
    const derived = AbortSignal.any([lock.signal]);
    await until(async () => (await control.statuses("/locks/a/")).includes(200));
    await control.fail("hang");
    await using rival = await other.lock("a", { wait: 60 });
    same([derived.aborted, rival.token > lock.token], [true, true]);
    await control.heal();
    same((await failureOf(lock.put("a", "1")))["status"], 412);
  },

  async "a blocked event loop shows the loss at once, and the work's error is thrown"({ client, control }) {
    await client.put("first", "");
    const work = async (): Promise<void> => {
      await using lock = await client.lock("a", { ttl: 3 });
      await control.fail("hang");
      for (const end = Date.now() + 3_000; Date.now() < end;);
      throw new Error(`aborted: ${lock.signal.aborted}`);
    };
    same((await failureOf(work()))["message"], "aborted: true");
  },

  async "a lock whose answer is lost is found again, and await using releases it"({ client, other, control }) {
    await control.fail("lose", 2);
    {
      await using lock = await client.lock("a", { ttl: 120 });
      same(((await failureOf(other.lock("a")))["details"] as { readonly token: number }).token, lock.token);
    }
    await (await other.lock("a", { wait: 10 })).release();
  },

  async "a candidate whose place is removed is never elected"({ client, other, ask }) {
    await using seat = await other.stand("a", { value: "first", ttl: 120 });
    const standing = codeOf(client.stand("a", { value: "second" }));
    await until(async () => (await ask("DELETE", `/elections/a/${seat.token + 1}`))["resigned"] === true);
    same(await standing, "lock-lost");
    await using leaders = client.leader("a");
    same((await leaders.next()).value?.text(), "first");
  },

  async "a registration and a lookup survive a removal and an outage"({ client, control, ask }) {
    await client.put("first", "");
    const told: string[] = [];
    await using me = await client.register("web", { ...instance, onState: (state) => told.push(state) });
    await ask("DELETE", "/services/web/web-1");
    await until(() => told.length === 1);
    const web = client.service("web");
    await web.pick();
    await control.fail("refuse");
    await until(() => told.length === 2);
    same([me.state, (await web.pick()).instance], ["lost", "web-1"]);
    await control.heal();
    await until(() => told.length === 3);
    same([told, (await control.statuses("")).includes(404)], [["registered", "lost", "registered"], false]);
  },
};
