/** Clean-up steps with `undo`, through the routes. */
import { expect, it } from "vitest";
import { SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import { Gateway, type Client } from "../../../../support/gateway/permissions.ts";

const queue = "q";

function newClient(): Client {
  const { root, store } = new Gateway();
  store.driver.semantics = SEMANTICS;
  return root;
}

interface Claimed {
  readonly id: string;
  readonly token: number;
  readonly data: { readonly step: string; readonly index?: number };
}

/** Plays one run. @returns the data of its jobs, in the order in which they ran. */
async function play(steps: object, outcomeOf: (data: Claimed["data"]) => object): Promise<readonly Claimed["data"][]> {
  const root = newClient();
  await root.must("PUT /workflows/order", { steps });
  await root.must("POST /workflows/order/runs", { input: { items: 3 } });
  for (const ran: Claimed["data"][] = []; ;) {
    const [job] = (await root.must(`POST /queues/${queue}/claims`, {}))["jobs"] as readonly Claimed[];
    if (job === undefined) return ran;
    ran.push(job.data);
    await root.must("POST /attempts", { attempts: [{ id: job.id, token: job.token, ...outcomeOf(job.data) }] });
  }
}

const dies = { failed: { message: "no", retry: false } };
const failingAt = (step: string, result: unknown) => (data: Claimed["data"]) =>
  data.step === step ? dies : { done: result };
const namesIn = (ran: readonly Claimed["data"][]): readonly string[] => ran.map(({ step }) => step);

const order = {
  reserve: { queue },
  ship: { queue, after: ["reserve"] },
  release: { queue, undo: "reserve" },
  recall: { queue, undo: "ship" },
};

it.each([null, false, { id: 7 }])("[J99] a step that has returned %j is undone, with its result", async (result) => {
  const ran = await play(order, failingAt("ship", result));

  expect(namesIn(ran)).toEqual(["reserve", "ship", "release"]);
  expect(ran.at(-1)).toMatchObject({ results: { reserve: result }, failure: { step: "ship" } });
});

it("[J99] nothing is undone in a run that succeeds", async () => {
  expect(namesIn(await play(order, () => ({ done: null })))).toEqual(["reserve", "ship"]);
});

it("[J30] `if` still tests the value, so a free order gets no refund", async () => {
  const steps = {
    charge: { queue },
    ship: { queue, after: ["charge"] },
    refund: { queue, onFailure: true, if: "charge" },
    refundPaid: { queue, undo: "charge", if: "charge" },
  };

  expect(namesIn(await play(steps, failingAt("ship", null)))).toEqual(["charge", "ship"]);
  expect(namesIn(await play(steps, failingAt("ship", 12)))).toEqual(["charge", "ship", "refund", "refundPaid"]);
});

it("[J99] a step is undone although the clean-up before it had nothing to do", async () => {
  const steps = { ...order, release: { ...order.release, after: ["recall"] } };

  expect(namesIn(await play(steps, failingAt("ship", null)))).toEqual(["reserve", "ship", "release"]);
});

it("[J99] a step with each that has failed halfway is undone, with the results so far", async () => {
  const steps = { reserve: { queue, each: "input.items" }, release: { queue, undo: "reserve" } };
  const ran = await play(steps, ({ index }) => (index === 1 ? dies : { done: "held" }));

  expect(ran.at(-1)).toMatchObject({ step: "release", finished: { reserve: [{ index: 0, result: "held" }] } });
});

it("[J99] a workflow that was read can be stored again as the same version", async () => {
  const root = newClient();
  await root.must("PUT /workflows/order", { steps: order });
  const { steps } = await root.must("GET /workflows/order");

  expect(steps).toMatchObject({ release: { queue, undo: "reserve", onFailure: true, after: ["reserve"] } });
  expect(await root.must("PUT /workflows/order", { steps })).toMatchObject({ version: 1 });
});

it.each([
  [{ queue, undo: "reserv" }, "there is no step reserv"],
  [{ queue, undo: "input" }, "cannot be a step"],
  [{ queue, undo: "wrong" }, "form a cycle"],
  [{ queue, undo: "release" }, "release is a clean-up step itself"],
  [{ queue, undo: "reserve", onFailure: false }, "cannot be false"],
  [{ queue, undo: "many", each: "many" }, "if it fails halfway"],
  [{ queue, undo: ["reserve"] }, "steps.wrong.undo"],
])("[J99] refuses the step %j", async (wrong, detail) => {
  const steps = { ...order, many: { queue, each: "input.items" }, wrong };
  const { status, json } = await newClient().send("PUT /workflows/order", { steps });

  expect([status, json["detail"]]).toEqual([400, expect.stringContaining(detail)]);
});
