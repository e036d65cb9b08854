/** The library's copies of keys equal a list, also after events that cause no changes. The routes and objects are real. */
import { expect, it, onTestFinished } from "vitest";
import { Synod, type Change } from "../../../../../src/client/index.ts";
import { Deployment, first } from "./deployment.ts";

function setUp() {
  const deployment = new Deployment();
  const operator = deployment.gateway("wnam");
  const site = { lists: 0, connection: new AbortController(), isReachable: true };
  const fetch = async (url: string | URL | Request, init?: RequestInit): Promise<Response> => {
    if (!site.isReachable) throw new TypeError("fetch failed");
    const request = new Request(url, init);
    if (request.url.includes("/kv")) site.lists += 1;
    const response = await deployment.gateway("wnam").answer(request);
    const body = response.body?.pipeThrough(new TransformStream(), { signal: site.connection.signal });
    return new Response(body, response);
  };
  const synod = new Synod("http://synod.test", { namespace: "n", fetch });
  onTestFinished(() => synod.close());
  /** Lets virtual and real time pass, because the library pauses in real time before it reconnects. */
  const eventually = (read: () => unknown) =>
    expect.poll(async () => deployment.pass(1_000).then(read), { interval: 10, timeout: 20_000 });
  const interrupt = async (meanwhile: () => Promise<unknown>): Promise<void> => {
    site.isReachable = false;
    site.connection.abort();
    await meanwhile();
    Object.assign(site, { connection: new AbortController(), isReachable: true });
  };
  const putAll = async (keys: readonly string[]): Promise<void> => {
    for (const key of keys) await operator.must(`PUT /kv/${key}`, "v");
  };
  const refill = async (): Promise<void> => {
    for (const region of first) deployment.wipe(region);
    await putAll(["c/new", "other", "other", "other", "other"]);
  };
  return { deployment, operator, synod, site, eventually, interrupt, putAll, refill };
}

it("[N10] [G64] a mirror follows a store that was emptied and has passed its revision, and lists for nothing else", async () => {
  const { deployment, synod, site, eventually, interrupt, putAll, refill } = setUp();
  await putAll(["c/old"]);
  const mirror = await deployment.until(synod.mirror("c/"));
  await putAll(["c/seen"]);
  await eventually(() => mirror.size).toBe(2);
  await interrupt(async () => putAll(["c/missed"]));
  await eventually(() => mirror.size).toBe(3);
  expect(site.lists).toBe(1);

  await interrupt(refill);
  await eventually(() => [...mirror.keys()]).toEqual(["c/new"]);
});

it("[N10] [G5] a watch throws reset for such a store", async () => {
  const { deployment, synod, eventually, interrupt, putAll, refill } = setUp();
  await putAll(["c/old"]);
  const watch = synod.watch({ prefix: "c/" });
  await deployment.until(watch.ready);
  let ended: unknown;
  watch.next().then(
    (step) => (ended = step),
    (error: unknown) => (ended = error),
  );
  await interrupt(refill);
  await eventually(() => ended).toMatchObject({ code: "reset" });
});

it("[N10] a saved place names no history, so a new watch continues there in such a store", async () => {
  const { deployment, synod, putAll, refill } = setUp();
  await putAll(["other", "other", "c/old"]);
  const earlier = synod.watch({ prefix: "c/" }, { after: 1 });
  const saved = (await deployment.until(earlier.next())).value?.place ?? expect.fail("a change has a place");
  await earlier.return();

  await refill();
  await putAll(["c/later"]);
  const watch = synod.watch({ prefix: "c/" }, { place: saved });
  // It has missed `c/new`, and the loss of `c/old`.
  expect((await deployment.until(watch.next())).value).toMatchObject({ type: "put", key: "c/later" });
  await watch.return();
});

it("[N10] [O11] copies lose the keys that move away, and get them back when the move is cancelled", async () => {
  const { deployment, operator, synod, site, eventually, putAll } = setUp();
  await putAll(["c/billing/a", "c/b", "d/a"]);
  const mirror = await deployment.until(synod.mirror("c/"));
  const [copy, plain] = [new Set<string>(), new Array<Change>()];
  const follow = async (changes: AsyncIterable<Change>, take: (change: Change) => unknown): Promise<void> => {
    for await (const change of changes) take(change);
  };
  const watches = [
    synod.watch({ prefix: "c/" }, { initial: true, relist: true }),
    synod.watch({ prefix: "c/" }),
  ] as const;
  void follow(watches[0], (change) => (change.type === "reset" ? copy.clear() : copy.add(change.key))).catch(
    () => null,
  );
  void follow(watches[1], (change) => plain.push(change)).catch(() => null);
  await deployment.until(Promise.all(watches.map(async ({ ready }) => ready)));
  const keys = () => [[...mirror.keys()].toSorted(), [...copy].toSorted()];
  const move = async (prefix: string) => operator.must(`PUT /moves?prefix=${prefix}`, { to: "shop", state: "moved" });

  await move("d/");
  await move("c/billing/");
  await eventually(keys).toEqual([["c/b"], ["c/b"]]);
  await operator.must("DELETE /moves?prefix=c/billing/");
  await eventually(keys).toEqual([0, 1].map(() => ["c/b", "c/billing/a"]));
  await putAll(["c/b"]);
  await eventually(() => plain).toMatchObject([{ type: "put", key: "c/b" }]);
  expect(site.lists).toBe(6);
});
