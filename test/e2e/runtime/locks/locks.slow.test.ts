/** Tests that renewals keep a lock or a place in its queue for several lifetimes, in real time. */
import { describe, expect, it } from "vitest";
import { freshNamespace, postJson, send, until } from "../../../runtime/api.ts";
import { lock, release, shown, take, taken, untilWaiting } from "./requests.ts";

describe("POST /locks/{name}", () => {
  it("keeps a place alive that waits longer than it lives", async () => {
    const ns = freshNamespace();
    const token = await take(ns, { ttl: 60 });
    const waiting = postJson(lock(ns), { ttl: 1, wait: 30 });
    const before = await untilWaiting(ns, 1);
    // Twice its lifetime without renewals.
    await new Promise((resolve) => {
      setTimeout(resolve, 3_000);
    });
    expect((await shown(ns)).waiting).toEqual([{ ...before.waiting[0], remaining: expect.any(Number) as number }]);
    await release(ns, token);
    expect(await taken(await waiting)).toBe(before.waiting[0]?.token);
  });
});

describe("a lock that is held", () => {
  it("lives as long as it renews", async () => {
    const ns = freshNamespace();
    const token = await take(ns, { ttl: 2 });
    for (const end = Date.now() + 5_000; Date.now() < end;) {
      expect((await send("PUT", `${lock(ns)}/${token}`)).status).toBe(200);
      await new Promise((resolve) => {
        setTimeout(resolve, 500);
      });
    }
    expect(await shown(ns)).toMatchObject({ holder: { token } });
    await until("it ends", async () => ((await shown(ns)).holder === null ? true : null));
  });
});
