/** Clean-ups, and the cancels and retries of their runs, through the routes. */
import { describe, expect, it } from "vitest";
import { logSemantics, SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import { Gateway, rule, type Client } from "../../../../support/gateway/permissions.ts";

const queue = "q";

interface Data {
  readonly step: string;
  readonly index?: number;
}

interface Claimed {
  readonly id: string;
  readonly token: number;
  readonly data: Data;
}

const dies = { failed: { message: "no", retry: false } };
const succeeds = { done: { ok: true } };
const failingAt =
  (...steps: readonly string[]) =>
  ({ step }: Data) =>
    steps.includes(step) ? dies : succeeds;
const cleanUp = (fields: object = {}) => ({ queue, onFailure: true, ...fields });

class Shop {
  readonly gateway = new Gateway();
  readonly root: Client = this.gateway.root;
  run = "";
  /** The data of the jobs that the last `work` has run. */
  ran: Data[] = [];

  static async start(steps: object, semantics: number = SEMANTICS): Promise<Shop> {
    const shop = new Shop();
    shop.gateway.store.driver.semantics = semantics;
    await shop.root.must("PUT /workflows/order", { steps });
    shop.run = `/runs/${String(await shop.order())}`;
    return shop;
  }

  async order(): Promise<unknown> {
    return (await this.root.must("POST /workflows/order/runs", { key: "order-7", input: { items: 3 } }))["id"];
  }

  async claim(): Promise<Claimed | undefined> {
    return ((await this.root.must(`POST /queues/${queue}/claims`, {}))["jobs"] as readonly Claimed[])[0];
  }

  async report(job: Claimed | undefined, outcome: object): Promise<void> {
    await this.root.must("POST /attempts", { attempts: [{ id: job?.id, token: job?.token, ...outcome }] });
  }

  /** @returns the steps of the jobs, in the order in which they ran. */
  async work(outcomeOf: (data: Data) => object = () => succeeds): Promise<string> {
    this.ran = [];
    for (let job = await this.claim(); job !== undefined; job = await this.claim()) {
      this.ran.push(job.data);
      await this.report(job, outcomeOf(job.data));
    }
    return this.ran.map(({ step }) => step).join(" ");
  }

  readonly get = async () => this.root.must(`GET ${this.run}`);
  readonly state = async () => (await this.get())["state"];
  readonly cancel = async (cleansUp: boolean) => this.#answer(`DELETE ${this.run}?clean-up=${cleansUp}`);
  readonly retry = async (body: object = {}) => this.#answer(`POST ${this.run}/retry`, body);

  /** @returns the run's state, or the words of the refusal. */
  async #answer(line: string, body?: object): Promise<unknown> {
    const { json } = await this.root.send(line, body);
    return json["detail"] ?? json["state"];
  }
}

const order = { charge: { queue }, ship: { queue, after: ["charge"] }, refund: cleanUp(), recall: cleanUp() };

describe("[J99] a definition", () => {
  const steps = { charge: { queue }, reserve: { queue, each: "input.items" }, paid: { event: "paid" } };

  it.each([
    [{ queue, undo: "charge" }, "wrong.undo: charge can fail after it has taken effect: replace undo by onFailure"],
    [cleanUp({ undo: "reserve" }), "wrong.undo"],
    [cleanUp({ if: "charge" }), "wrong.if: charge can fail after it has taken effect: remove if"],
    [cleanUp({ if: "charge", after: ["charge"] }), "wrong.if"],
    [{ sleep: 5, onFailure: true, if: "charge" }, "wrong.if"],
    [cleanUp({ each: "reserve" }), "wrong.each: reserve has no list of results if it fails halfway"],
    [cleanUp({ if: "reserve.ok" }), "which has each: remove it, and let the handler look for the work"],
    [cleanUp({ each: "reserve.seats" }), "give this step the each of reserve"],
  ])("is refused with the step %j", async (wrong, detail) => {
    const { status, json } = await new Gateway().root.send("PUT /workflows/order", { steps: { ...steps, wrong } });
    expect([status, json["detail"]]).toEqual([400, expect.stringContaining(detail)]);
  });

  it.each([
    { if: "paid" },
    { if: "input.gift" },
    { unless: "charge" },
    { each: "input.items" },
    { after: ["reserve"] },
  ])("may have a clean-up with %j, and is stored again as the same version", async (fields) => {
    const { root } = await Shop.start({ ...steps, right: cleanUp(fields) });
    const stored = await root.must("GET /workflows/order");
    expect(await root.must("PUT /workflows/order", { steps: stored["steps"] })).toMatchObject({ version: 1 });
  });
});

describe("[J99] a clean-up", () => {
  const checked = { check: { queue }, ship: { queue, after: ["check"] } };
  const returning = (result: unknown) => (data: Data) => (data.step === "check" ? { done: result } : dies);

  it.each([
    [{ if: "check.isVip" }, { isVip: true }, "check ship undo"],
    [{ if: "check.isVip" }, { isVip: false }, "check ship"],
    [{ unless: "check.isVip" }, { isVip: true }, "check ship"],
    [{ if: "check", equals: "paid" }, "free", "check ship"],
    [{ each: "check.items", tolerate: 2 }, { items: [1, 2] }, "check ship undo undo"],
  ])("with %j follows the result %j of a step that is done", async (fields, result, ran) => {
    const shop = await Shop.start({ ...checked, undo: cleanUp(fields) });
    expect(await shop.work(returning(result))).toBe(ran);
  });

  it.each([{ if: "check.paid" }, { if: "check", equals: "paid" }, { unless: "check.paid", equals: null }])(
    "with %j runs if that step has failed, or was cancelled",
    async (fields) => {
      const steps = { ...checked, undo: cleanUp(fields) };
      expect(await (await Shop.start(steps)).work(failingAt("check"))).toBe("check undo");

      const shop = await Shop.start(steps);
      await shop.report(await shop.claim(), { failed: { message: "the response was lost" } });
      await shop.cancel(false);
      await shop.retry();
      await shop.cancel(true);
      expect(await shop.work()).toBe("undo");
    },
  );

  it.each([{ if: "ship.parcel" }, { if: "paid" }, { if: "paid.ok" }])(
    "with %j runs although that step has never begun, because another one may have taken effect",
    async (fields) => {
      const shop = await Shop.start({ ...checked, paid: { event: "paid" }, undo: cleanUp(fields) });
      expect(await shop.work(failingAt("check"))).toBe("check undo");
    },
  );

  it("runs if a retry has reset its step, whose earlier job still ran", async () => {
    const shop = await Shop.start({ check: { queue }, undo: cleanUp({ if: "check.paid" }) });
    const first = await shop.claim();
    await shop.cancel(false);
    await shop.retry({ from: "check" });
    await shop.cancel(true);
    await shop.report(first, succeeds);
    expect(await shop.work()).toBe("undo");
  });

  it("is skipped by its condition or list if the run has never had a job", async () => {
    const later = { plan: { queue, after: ["paid"] }, a: cleanUp({ if: "paid" }), b: cleanUp({ each: "plan.items" }) };
    const shop = await Shop.start({ paid: { event: "paid" }, ...later, Alert: cleanUp() });
    await shop.cancel(true);
    expect([await shop.work(), await shop.state()]).toEqual(["Alert", "cancelled"]);
  });

  it("runs after steps that were skipped, and after a clean-up that has failed", async () => {
    const shop = await Shop.start({
      charge: { queue },
      wrap: { queue, if: "input.gift" },
      unwrap: cleanUp({ if: "input.gift" }),
      refund: cleanUp({ after: ["wrap", "unwrap"] }),
      tell: cleanUp({ if: "refund.ok" }),
    });
    expect(await shop.work(failingAt("charge", "refund"))).toBe("charge refund tell");
  });

  it("without its list says so, and a plain retry does not continue the cancelled run", async () => {
    const shop = await Shop.start({ ...checked, undo: cleanUp({ each: "ship.ids" }) });
    await shop.cancel(true);

    const { state, error, steps } = await shop.get();
    expect([state, error]).toEqual([
      "failed",
      expect.stringContaining("step undo: skipped, because ship.ids is unknown"),
    ]);
    expect(steps).toMatchObject({ undo: { skipped: true, error: expect.any(String) as string } });
    expect(await shop.retry()).toContain("Start a new run");
  });

  it("[L3] is skipped as in 0.15.0 while the log has semantics 11", async () => {
    const shop = await Shop.start({ ...checked, undo: cleanUp({ if: "check.paid" }) }, logSemantics.rulesOf0150);
    expect(await shop.work(failingAt("check"))).toBe("check");
  });
});

describe("[J31] a clean-up with `each`", () => {
  const withList = (fields: object = {}) => ({ ship: { queue }, release: cleanUp({ each: "input.items", ...fields }) });
  const refusing =
    (refused: string, refusedIndex: number) =>
    ({ step, index }: Data) =>
      step === "ship" || (step === refused && index === refusedIndex) ? dies : succeeds;
  const indexesOf = ({ ran }: Shop, name: string) => ran.filter(({ step }) => step === name).map(({ index }) => index);
  const incomplete = { state: "failed", error: "step ship: no. Its clean-up is incomplete: step release: no" };

  it.each([{}, { concurrency: 1 }])("and %j tries all elements before it fails, also in a retry", async (fields) => {
    const shop = await Shop.start(withList(fields));
    await shop.work(refusing("release", 1));
    expect([indexesOf(shop, "release"), await shop.get()]).toMatchObject([[0, 1, 2], incomplete]);

    await shop.retry({ from: "release" });
    await shop.work(refusing("release", 0));
    expect([indexesOf(shop, "release"), await shop.get()]).toMatchObject([[0, 1, 2], incomplete]);
  });

  it("succeeds with as many dead jobs as it tolerates", async () => {
    const shop = await Shop.start(withList({ tolerate: 1 }));
    await shop.work(refusing("release", 1));
    expect(await shop.get()).toMatchObject({ error: "step ship: no", steps: { release: { state: "done" } } });
  });

  it("gives a job to an element without its key", async () => {
    const shop = await Shop.start({ ship: { queue } });
    await shop.cancel(false);
    await shop.root.must("PUT /workflows/order", { steps: withList({ key: "sku" }) });
    const items = [{ sku: "a" }, {}, { sku: "a" }, { sku: "b" }];
    await shop.root.must("POST /workflows/order/runs", { input: { items } });
    await shop.work(failingAt("ship"));
    expect(indexesOf(shop, "release")).toEqual([0, 1, 3]);
  });

  it.each([
    [0, { lots: "none" }, "of part 0 is neither"],
    [1, null, "of part 1 does not exist"],
    [1, { lots: 1e9 }, "a step may have at most"],
    [2, { lots: "none" }, "of part 2 is neither"],
  ])("tries the other lists before it fails, if the result %i of its source is %j", async (at, result, fault) => {
    const release = { each: "find.lots", concurrency: 1, tolerate: 1 };
    const shop = await Shop.start({ ...withList(release), find: cleanUp({ each: "input.items" }) });
    const found = ({ index }: Data) => ({ done: index === at ? result : { lots: 2 } });
    await shop.work((data) => (data.step === "find" ? found(data) : refusing("release", 3)(data)));
    expect(indexesOf(shop, "release")).toEqual([0, 1, 2, 3]);
    expect((await shop.get())["error"]).toMatch(new RegExp(`incomplete: step release: .*${fault}`));

    await shop.retry({ from: "find" });
    await shop.work();
    expect((await shop.get())["error"]).toContain("find.lots of part 0 does not exist");
    await shop.retry({ from: "find" });
    await shop.work(() => ({ done: { lots: 1 } }));
    expect((await shop.get())["error"]).toBe("step ship: no");
  });

  it("runs for the results that a failed clean-up has, and again once that one is repeated", async () => {
    const steps = { ...withList({ each: "find" }), find: cleanUp({ each: "input.items" }), alert: cleanUp() };
    const shop = await Shop.start(steps);
    await shop.work(refusing("find", 1));
    expect(indexesOf(shop, "release")).toEqual([0, 1]);
    expect((await shop.get())["error"]).toContain("incomplete: step find: no");

    await shop.retry({ from: "alert" });
    await shop.work();
    expect([indexesOf(shop, "find"), indexesOf(shop, "release")]).toEqual([[1], [0, 1, 2]]);
    expect((await shop.get())["error"]).toBe("step ship: no");
  });

  it.each([
    ["none of its jobs is done", SEMANTICS, [0, 1, 2]],
    ["[L3] the log has semantics 12", logSemantics.rulesOf0160, [1]],
  ])("is skipped after a failed source, and says so, if %s", async (_, semantics, dead) => {
    const steps = { ...withList({ each: "find" }), find: cleanUp({ each: "input.items" }) };
    const shop = await Shop.start(steps, semantics);
    await shop.work(({ step, index = -1 }) => (step === "ship" || dead.includes(index) ? dies : succeeds));
    const release = { skipped: true, error: expect.stringContaining("find has no result") as string };
    expect([indexesOf(shop, "release"), await shop.get()]).toMatchObject([[], { steps: { release } }]);
  });

  it("differs from an ordinary step, which stops at its first dead job", async () => {
    const shop = await Shop.start({ reserve: { queue, each: "input.items" }, refund: cleanUp() });
    expect(await shop.work(refusing("reserve", 1))).toBe("reserve reserve refund");
  });

  it("[L3] stops at its first dead job under semantics 12, and a retry after the upgrade tries all", async () => {
    const shop = await Shop.start(withList(), logSemantics.rulesOf0160);
    await shop.work(refusing("release", 1));
    expect([indexesOf(shop, "release"), await shop.get()]).toMatchObject([[0, 1], incomplete]);

    shop.gateway.store.driver.semantics = SEMANTICS;
    await shop.retry({ from: "release" });
    await shop.work(refusing("release", 1));
    expect(indexesOf(shop, "release")).toEqual([0, 1, 2]);
  });
});

describe("[J104] once a clean-up has begun", () => {
  it("a forced retry that succeeds shows the earlier clean-up as skipped", async () => {
    const shop = await Shop.start(order);
    expect(await shop.work(failingAt("ship"))).toBe("charge ship recall refund");
    await shop.retry({ force: true });
    await shop.work();
    expect(await shop.get()).toMatchObject({ state: "done", steps: { refund: { state: "done", skipped: true } } });
  });

  it.each(["charge", "ship"])("after a failure of %s, only force retries other steps", async (failing) => {
    const shop = await Shop.start(order);
    await shop.work(failingAt(failing));

    for (const from of [undefined, "charge", "ship"]) expect(await shop.retry({ from })).toContain("Start a new run");
    expect(await shop.retry({ from: "refund" })).toBe("running");
    expect(await shop.retry()).toContain("wait for its end");
    expect([await shop.work(), await shop.state()]).toEqual(["refund", "failed"]);

    await shop.retry({ force: true });
    await shop.cancel(false);
    expect(await shop.retry()).toBe("running");
    await shop.work();
    expect(await shop.state()).toBe("done");
  });

  it("the refusal names a clean-up that is dead, whose retry repeats the other dead ones", async () => {
    const shop = await Shop.start({ ...order, alert: cleanUp() });
    await shop.work(failingAt("ship", "refund", "recall"));

    expect(await shop.retry({ from: "charge" })).toContain('from: "recall"');
    expect((await shop.get())["error"]).toBe("step ship: no. Its clean-up is incomplete: step recall: no");

    await shop.retry({ from: "refund" });
    expect(await shop.work()).toBe("recall refund");
    expect([shop.ran[0], await shop.get()]).toMatchObject([
      { failure: { message: "step ship: no" } },
      { error: "step ship: no" },
    ]);
  });

  it("a retry is still refused if the clean-up was reset, and cancelled before it began again", async () => {
    const shop = await Shop.start({ charge: { queue }, refund: cleanUp() });
    await shop.cancel(true);
    const refund = await shop.claim();
    await shop.cancel(false);
    // The repeated clean-up waits for the first one to stop.
    await shop.retry({ from: "refund" });
    await shop.cancel(false);
    await shop.report(refund, succeeds);

    expect((await shop.get())["steps"]).toMatchObject({ refund: { state: "pending" } });
    expect(await shop.retry()).toContain('from: "refund"');
  });

  it("does not hold if each clean-up was skipped, or has only waited", async () => {
    const shop = await Shop.start({
      charge: { queue },
      undo: cleanUp({ if: "input.gift" }),
      rest: { sleep: 9, onFailure: true },
    });
    await shop.work(failingAt("charge"));
    await shop.cancel(false);
    expect(await shop.retry()).toBe("running");
  });
});

describe("[J107] a cancel", () => {
  it("needs a choice in each state of a run with a clean-up, and changes no run that has ended", async () => {
    const shop = await Shop.start(order);
    const refusal = { status: 400, json: { detail: expect.stringMatching(/cleanUp: true.*cleanUp: false/) as string } };
    expect(await shop.root.send(`DELETE ${shop.run}`)).toMatchObject(refusal);
    await shop.work();

    expect(await shop.root.send(`DELETE ${shop.run}`)).toMatchObject(refusal);
    expect([await shop.cancel(true), await shop.work()]).toEqual(["done", ""]);
    expect(await shop.retry({ from: "refund" })).toContain("it has not failed");
  });

  it.each(["", "?clean-up=true", "?clean-up=false"])("with %j ends a run without a clean-up at once", async (query) => {
    const shop = await Shop.start({ charge: { queue } });
    expect(await shop.root.must(`DELETE ${shop.run}${query}`)).toMatchObject({ state: "cancelled" });
  });

  it("waits for the running job, cleans up once, and keeps the run's key", async () => {
    const shop = await Shop.start({ ...order, refund: cleanUp({ after: ["charge"] }) });
    const charge = await shop.claim();
    expect([await shop.cancel(true), await shop.cancel(true), await shop.work()]).toEqual(["running", "running", ""]);
    await shop.report(charge, { done: "ch_1" });

    expect((await shop.work()).split(" ").toSorted()).toEqual(["recall", "refund"]);
    const failure = { step: null, cancelled: true };
    expect(shop.ran.find(({ step }) => step === "refund")).toMatchObject({ results: { charge: "ch_1" }, failure });
    expect([await shop.cancel(true), await shop.work()]).toEqual(["cancelled", ""]);
    expect(await shop.retry()).toContain("Start a new run");
    expect(`/runs/${String(await shop.order())}`).toBe(shop.run);
  });

  it("undoes all work of a run whose last step waits for a date", async () => {
    const shop = await Shop.start({ ...order, open: { sleep: 86_400 } });
    expect([await shop.work(), await shop.cancel(true)]).toEqual(["charge ship", "running"]);
    expect([await shop.work(), await shop.state()]).toEqual(["recall refund", "cancelled"]);
  });

  it("is forgotten by a forced retry, so that a later failure ends as failed", async () => {
    const shop = await Shop.start(order);
    await shop.cancel(true);
    await shop.work();
    await shop.retry({ force: true });
    await shop.work(failingAt("ship"));

    expect(shop.ran.at(-1)).toHaveProperty("failure", { step: "ship", message: "step ship: no" });
    expect(await shop.state()).toBe("failed");
  });

  it("ends as failed while a clean-up is dead", async () => {
    const shop = await Shop.start(order);
    await shop.cancel(true);
    await shop.work(failingAt("refund"));
    expect(await shop.get()).toMatchObject({
      state: "failed",
      error: expect.stringContaining("step refund: no") as string,
    });

    await shop.retry({ from: "refund" });
    expect([await shop.work(), await shop.state()]).toEqual(["refund", "cancelled"]);
  });

  it.each([
    ["a cancel", async (shop: Shop) => shop.cancel(true)],
    ["a retry from a clean-up", async (shop: Shop) => shop.retry({ from: "release" })],
  ])("without the clean-up lets %s start it later, with the results so far", async (_, startLater) => {
    const shop = await Shop.start({
      charge: { queue },
      reserve: { queue, each: "input.items", after: ["charge"] },
      release: cleanUp({ after: ["charge", "reserve"] }),
    });
    for (const result of ["ch_1", "first"]) await shop.report(await shop.claim(), { done: result });
    const second = await shop.claim();
    expect(await shop.cancel(false)).toBe("cancelled");

    expect([await startLater(shop), await shop.work()]).toEqual(["running", ""]);
    await shop.report(second, { done: "second" });
    expect([await shop.work(), await shop.state()]).toEqual(["release", "cancelled"]);
    expect(shop.ran).toMatchObject([
      {
        results: { charge: "ch_1", reserve: null },
        finished: { reserve: [{ result: "first" }, { result: "second" }] },
      },
    ]);
  });

  it("continues the clean-up of a failure that an earlier cancel has stopped", async () => {
    const shop = await Shop.start(order);
    for (const outcome of [dies, succeeds]) await shop.report(await shop.claim(), outcome);
    await shop.cancel(false);
    await shop.cancel(true);

    expect(await shop.work()).toBe("refund");
    expect(await shop.get()).toMatchObject({ state: "failed", error: "step charge: no" });
  });

  it("does not clean up after a newer run has taken the key", async () => {
    const shop = await Shop.start(order);
    await shop.cancel(false);
    await shop.order();

    for (const answer of [await shop.cancel(true), await shop.retry({ from: "refund" })])
      expect(answer).toContain("a newer run has taken the key");
    expect(await shop.work()).toBe("charge ship");
  });

  it("[Z21] cleans up only for an API token that may add the jobs", async () => {
    const shop = await Shop.start(order);
    const manager = shop.gateway.token(rule("jobs", "manage"));
    const statuses = [];
    for (const query of ["", "?clean-up=true", "?clean-up=false"])
      statuses.push((await manager.send(`DELETE ${shop.run}${query}`)).status);
    expect(statuses).toEqual([400, 403, 200]);
  });
});

describe("[J108] a schedule that replaces runs", () => {
  const replacing = { every: 86_400, overlap: "replace", run: { workflow: "order" } };

  /** The schedule's first run has charged, and is replaced. */
  async function replaced(shop: Shop): Promise<void> {
    await shop.cancel(false);
    shop.run = `/runs/${String((await shop.root.must("POST /schedules/s/start", {}))["id"])}`;
    await shop.report(await shop.claim(), succeeds);
    await shop.root.must("POST /schedules/s/start", {});
  }

  it.each([
    [replacing, "Add cleanUp: true"],
    [{ ...replacing, overlap: "skip", cleanUp: true }, "cleanUp: needs run and overlap"],
    [{ ...replacing, run: undefined, job: { queue }, cleanUp: false }, "cleanUp: needs run and overlap"],
  ])("is refused with %j", async (settings, detail) => {
    const { root } = await Shop.start(order);
    const { status, json } = await root.send("PUT /schedules/s", settings);
    expect([status, json["detail"]]).toEqual([400, expect.stringContaining(detail)]);
    expect((await root.send("GET /schedules/s")).status).toBe(404);
  });

  it.each([
    [true, "recall refund"],
    [false, "charge ship"],
  ])("with cleanUp: %s runs %s next", async (cleansUp, ran) => {
    const shop = await Shop.start(order);
    await shop.root.must("PUT /schedules/s", { ...replacing, cleanUp: cleansUp });
    await replaced(shop);

    expect([await shop.work(), await shop.state()]).toEqual([ran, "cancelled"]);
    expect(await shop.root.must("GET /schedules/s")).toMatchObject({ cleanUp: cleansUp });
  });

  it("does not order an operator's repetition of that clean-up against the next run", async () => {
    const shop = await Shop.start(order);
    await shop.root.must("PUT /schedules/s", { ...replacing, cleanUp: true });
    await replaced(shop);
    expect(await shop.work()).toBe("recall refund");
    await shop.gateway.store.pass(1);
    shop.gateway.store.do({ type: "jobs", command: { type: "run", command: { type: "wake" } } });
    expect(await shop.work()).toBe("charge ship");

    expect([await shop.retry({ from: "refund" }), await shop.work()]).toEqual(["running", "refund"]);
  });

  it("runs a clean-up that its workflow has got later", async () => {
    const shop = await Shop.start({ charge: { queue } });
    await shop.root.must("PUT /schedules/s", replacing);
    await shop.root.must("PUT /workflows/order", { steps: order });
    await replaced(shop);
    expect(await shop.work()).toBe("recall refund");
  });

  it("of 0.15.0 still does not clean up", async () => {
    const shop = await Shop.start(order, logSemantics.rulesOf0150);
    await shop.root.must("PUT /schedules/s", replacing);
    shop.gateway.store.driver.semantics = SEMANTICS;
    await replaced(shop);
    expect([await shop.work(), await shop.state()]).toEqual(["charge ship", "cancelled"]);
  });
});
