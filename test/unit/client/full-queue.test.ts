/** Jobs that meet a full queue, and puts that meet a frozen prefix, against the real routes and a real store. */
import { describe, expect, it, vi } from "vitest";
import { Synod } from "../../../src/client/index.ts";
import { Store } from "../../../src/store/store.ts";
import { SEMANTICS } from "../../../src/store/shared/semantics.ts";
import { responseTo } from "../../support/gateway/http.ts";
import { OneStore } from "../../support/gateway/one-store.ts";
import { key } from "../../support/store/driver.ts";

type Deliver = () => Promise<Response>;

/** A queue that has the job "old", and room for `room` more. `first` handles the first request of `client`. */
async function queueWith(room: number, first: (deliver: Deliver) => Promise<Response>) {
  const store = new OneStore();
  const { driver } = store;
  driver.store = new Store(driver.sql, { limits: { waitingJobs: room + 1 } });
  // A replica marks each command with an idempotency key as a possible retry (X6).
  const command = driver.command.bind(driver);
  vi.spyOn(driver, "command").mockImplementation((operation, parts) => ({ ...command(operation, parts), again: true }));
  const send = async (url: string, init: RequestInit): Promise<Response> => {
    store.skip(100);
    return responseTo(store.context, new Request(url, { ...init, signal: null }));
  };
  const other = new Synod({ fetch: send });
  const old = await other.enqueue("q", "old");
  let copy: Deliver | undefined;
  const client = new Synod(
    {
      fetch: async (url, init) => (copy === undefined ? first((copy = async () => send(url, init))) : send(url, init)),
    },
    { timeout: 600, share: true },
  );
  const waiting = async (): Promise<unknown[]> => {
    const names: unknown[] = [];
    for await (const { data } of other.queue("q").jobs("waiting")) names.push(data);
    return names;
  };
  const remove = async (id: string): Promise<unknown> => other.cancelJob(id);
  return { store, client, other, waiting, remove, old: old.id, repeatFirst: async () => copy?.() };
}

describe("[G6] [G12] after queue-full", () => {
  it("the jobs that fit are added, and a proxy's copy of their list adds nothing", async () => {
    const { client, waiting, remove, old, repeatFirst } = await queueWith(1, async (deliver) => deliver());
    const adding = ["x", "y"].map(async (data) => client.enqueue("q", data));
    await Promise.race(adding);
    await remove(old);
    for (const { id } of await Promise.all(adding)) await remove(id);
    await repeatFirst();
    expect(await waiting()).toEqual([]);
  });

  it("the retry of a list does not add an aborted job", async () => {
    const gone = new AbortController();
    const { client, waiting, remove, old } = await queueWith(1, async (deliver) => {
      expect((await deliver()).status).toBe(503);
      await remove(old);
      gone.abort();
      throw new Error("the response is lost");
    });
    await Promise.allSettled([client.enqueue("q", "x", { signal: gone.signal }), client.enqueue("q", "y")]);
    expect(await waiting()).toEqual(["y"]);
  });

  it.each([[["x"]], [["x", "y"]]])("a late copy of the aborted jobs %j does not follow a later write", async (jobs) => {
    const gone = new AbortController();
    const { client, waiting, remove, old, repeatFirst } = await queueWith(jobs.length - 1, async (deliver) => {
      expect((await deliver()).status).toBe(503);
      gone.abort();
      throw new Error("the response is lost");
    });
    await Promise.allSettled(jobs.map(async (data) => client.enqueue("q", data, { signal: gone.signal })));
    await client.put("later", "");
    await remove(old);
    await repeatFirst();
    expect(await waiting()).toEqual([]);
  });

  it.each<[string, (client: Synod, options: { signal: AbortSignal }) => Promise<unknown>]>([
    ["queue.add", async (client, options) => client.queue("q").add([{ data: "x" }], options)],
    ["workflow.start", async (client, options) => client.workflow("w").start("x", options)],
    ["schedule.start", async (client, options) => client.schedule("s").start(options)],
  ])("a late copy of %s does not follow a later write", async (_, start) => {
    const gone = new AbortController();
    let firstStatus = 0;
    const { client, other, waiting, remove, old, repeatFirst } = await queueWith(0, async (deliver) => {
      firstStatus = (await deliver()).status;
      gone.abort();
      throw new Error("the response is lost");
    });
    await other.workflow("w").put({ only: { queue: "q" } });
    await other.schedule("s").put({ cron: "0 0 1 1 *", zone: "UTC", job: { queue: "q" } });
    await Promise.allSettled([start(client, { signal: gone.signal })]);
    await client.put("later", "");
    await remove(old);
    await repeatFirst();
    expect([firstStatus, await waiting()]).toEqual([503, []]);
  });
});

it("[G12] the probe of a list that was added gets its result", async () => {
  const gone = new AbortController();
  const { client, waiting } = await queueWith(9, async (deliver) => {
    await deliver();
    gone.abort();
    throw new Error("the response is lost");
  });
  client.enqueue("q", "x", { signal: gone.signal }).catch(() => undefined);
  expect(await client.enqueue("q", "y")).toMatchObject({ created: true });
  expect(await waiting()).toEqual(["old", "x", "y"]);
});

it.each([
  ["is given up, so its late copy does not undo a later put", true, "later"],
  ["is retried, and succeeds", false, "first"],
])("[G6] [X6] a put that has met a move, which is then abandoned, %s", async (_, isGivenUp, value) => {
  const gone = new AbortController();
  let refusal = "";
  const { store, client, repeatFirst } = await queueWith(0, async (deliver) => {
    const move = { type: "move", prefix: key("b/"), condition: { type: "always" } } as const;
    store.do({ ...move, record: { to: "shop", state: "frozen" } });
    refusal = await (await deliver()).text();
    store.do({ ...move, record: null });
    if (isGivenUp) gone.abort();
    throw new Error("the response is lost");
  });
  store.driver.semantics = SEMANTICS;

  const [first] = await Promise.allSettled([client.put("b/1", "first", { signal: gone.signal })]);
  if (isGivenUp) await client.put("b/1", "later");
  await repeatFirst();
  expect(refusal).toContain("prefix-frozen");
  expect([first.status, (await client.get("b/1"))?.text()]).toEqual([isGivenUp ? "rejected" : "fulfilled", value]);
});
